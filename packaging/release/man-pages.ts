/** Fills the templates of the manual pages (packaging/man) with what the code knows. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { exitStatusText } from '../../src/cli/help.ts';
import type { CommandSpec, OptionSpec } from '../../src/cli/spec.ts';
import {
  COMMAND_NAMES,
  type CommandName,
  COMMANDS,
  LOCK_OPTIONS,
  optionsOf,
  PROGRAM,
} from '../../src/cli/table.ts';
import { type DescribedKey, DESCRIBED_KEYS, SETTABLE_OPTIONS } from './key-texts.ts';
import { PACKAGING, VERSION } from './project.ts';

/** The pages by file name. */
export const PAGES = ['ctdb-etcd.7', 'ctdb-etcd-event.7', 'ctdb_etcd_lock.8'] as const;
export type Page = (typeof PAGES)[number];

/** Text in which nothing is markup. */
function plain(text: string): string {
  return text
    .replaceAll('\\', '\\e')
    .replaceAll('-', '\\-')
    .replaceAll("'", '\\(aq')
    .replace(/^([.'])/, '\\&$1');
}

/** Text for the line of a macro: a word that mdoc would take for a macro, or for punctuation, is kept as it is. */
function argument(text: string): string {
  return text
    .split(' ')
    .map((word) => (/^([A-Z][a-z]|[.,:;()[\]?!|])$/.test(word) ? `\\&${plain(word)}` : plain(word)))
    .join(' ');
}

/** A sentence on a line of its own, as mdoc wants them. */
const sentences = (text: string): string[] =>
  text
    .replace(/\s+/g, ' ')
    .split(/(?<=[.;]) (?=[A-Z])/)
    .map(plain);

function keyItem(key: DescribedKey): string[] {
  const unit = key.unit === undefined ? '' : ` Pq ${key.unit}`;
  const standard = key.standard === undefined ? [] : ['Default:', `.Ql ${argument(key.standard)} .`];
  const alias = key.oldName === undefined ? [] : ['Old name:', `.Ic ${argument(key.oldName)} .`];
  return [
    `.It Ic ${argument(key.name)} No = Ar ${argument(key.type)}${unit}`,
    ...sentences(`${key.meaning}.`),
    plain(`Takes ${key.want}.`),
    ...standard,
    'Example:',
    `.Ql ${argument(`${key.name} = ${key.example}`)} .`,
    ...alias,
  ];
}

function list(items: readonly (readonly string[])[]): string {
  return ['.Bl -tag -width Ds', ...items.flat(), '.El'].join('\n');
}

function keys(): string {
  return list(DESCRIBED_KEYS.filter((key) => !key.hasNoEffect).map(keyItem));
}

function meaninglessKeys(): string {
  const legacy = DESCRIBED_KEYS.filter((key) => key.hasNoEffect);
  return list(legacy.map(({ name, meaning }) => [`.It Ic ${argument(name)}`, plain(`${meaning}.`)]));
}

function channelOptions(): string {
  return list(SETTABLE_OPTIONS.map(([name, want]) => [`.It Ic ${argument(name)}`, plain(`Takes ${want}.`)]));
}

function optionItem([name, { short, value, help }]: [string, OptionSpec]): string[] {
  const long = `Fl \\-${plain(name)}${value ? ` Ns = Ns Ar ${value.name}` : ''}`;
  const letter = short ? `Fl ${short}${value ? ` Ar ${value.name}` : ''} , ` : '';
  return [`.It ${letter}${long}`, ...sentences(`${help.charAt(0).toUpperCase()}${help.slice(1)}.`)];
}

function options(): string {
  return list(Object.entries(optionsOf(undefined)).map(optionItem));
}

function command(name: CommandName): string[] {
  const { description, options, operand }: CommandSpec = COMMANDS[name];
  const usage = Object.entries(options).map(([word, { value, required }]) => {
    const option = `Fl \\-${plain(word)}${value ? ` Ar ${value.name}` : ''}`;
    return required ? option : `Oo ${option} Oc`;
  });
  if (operand) usage.push(`Ar ${argument(operand.name)}${operand.repeats ? ' ...' : ''}`);
  const explainedAbove: readonly OptionSpec[] = Object.values(LOCK_OPTIONS);
  const own = Object.entries(options).filter(([, spec]) => !explainedAbove.includes(spec));
  return [
    `.It Cm ${name} ${usage.join(' ')}`,
    ...sentences(description),
    list(own.map(optionItem)),
    '.Pp',
    ...sentences(exitStatusText(name)),
  ];
}

function commands(): string {
  return list(COMMAND_NAMES.map(command));
}

function commandExamples(): string {
  const lines = COMMAND_NAMES.flatMap((name) => COMMANDS[name].examples.map((line) => `${PROGRAM} ${line}`));
  return ['.Bd -literal -offset indent', ...lines.map(plain), '.Ed'].join('\n');
}

/** The date as mdoc wants it. */
function dateOf(epoch: number): string {
  return new Date(epoch * 1000).toLocaleDateString('en-US', {
    timeZone: 'UTC',
    year: 'numeric',
    month: 'long',
    day: 'numeric',
  });
}

/** Breaks long lines of text, outside displays and macros; `mandoc -Tlint` wants at most 80 bytes. */
function wrap(source: string): string {
  let isLiteral = false;
  return source
    .split('\n')
    .map((line) => {
      if (line.startsWith('.Bd')) isLiteral = true;
      if (line.startsWith('.Ed')) isLiteral = false;
      if (isLiteral || line.startsWith('.')) return line;
      // A line must not come to start with a character that makes it a macro.
      return line.replaceAll(/(?=.{79})(.{1,78}) (?![.'])/g, '$1\n');
    })
    .join('\n');
}

/** The finished source of a page. */
export function manPage(page: Page, epoch: number): string {
  const parts: Readonly<Record<string, () => string>> = {
    DATE: () => dateOf(epoch),
    VERSION: () => VERSION,
    KEYS: keys,
    MEANINGLESS_KEYS: meaninglessKeys,
    CHANNEL_OPTIONS: channelOptions,
    OPTIONS: options,
    COMMAND_NAMES: () => COMMAND_NAMES.join(' | '),
    COMMANDS: commands,
    COMMAND_EXAMPLES: commandExamples,
  };
  const template = readFileSync(join(PACKAGING, 'man', `${page}.in`), 'utf8');
  const source = template.replaceAll(/@([A-Z_]+)@/g, (_, name: string) => {
    const part = parts[name];
    if (part === undefined) throw new Error(`${page}.in wants @${name}@, which nothing provides`);
    return part();
  });
  return wrap(source);
}
