import { DESCRIBED_KEYS } from '../../packaging/release/key-texts.ts';

/** The line before and the line after each generated table in docs/reference/configuration.md. */
const BEGIN = (name) => `<!-- table of ${name}, written by test/support/write-options.ts -->`;
const END = '<!-- end of table -->';

const cell = (text) => (text === '' ? '–' : text.replaceAll('|', '\\|'));

function row(cells) {
  return `| ${cells.map(cell).join(' | ')} |`;
}

const code = (text) => `\`${text}\``;

function keyRow({ name, oldName, meaning, standard = '', want }) {
  const names = [name, ...(oldName === undefined ? [] : [oldName])].map(code).join(', old name ');
  return row([names, meaning, standard && code(standard), want]);
}

const tableOf = (head, rows) => [row(head), row(head.map(() => '---')), ...rows].join('\n');

const TABLES = {
  keys: tableOf(
    ['key', 'meaning', 'default', 'value'],
    DESCRIBED_KEYS.filter((key) => !key.hasNoEffect).map(keyRow),
  ),
};

/** `document` with each of its tables written anew. Throws when a table's place is missing. */
export function withTables(document) {
  let result = document;
  for (const [name, table] of Object.entries(TABLES)) {
    const begin = result.indexOf(BEGIN(name));
    const end = result.indexOf(END, begin);
    if (begin < 0 || end < 0) throw new Error(`Cannot write the table of ${name}: no place for it`);
    result = `${result.slice(0, begin)}${BEGIN(name)}\n${table}\n${result.slice(end)}`;
  }
  return result;
}
