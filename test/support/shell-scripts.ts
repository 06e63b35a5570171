// Finds the shell scripts that the product ships, and the blocks of its pages. No list names them, so a new one is found too.
import { globSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import ts from 'typescript';
import { manPage, PAGES as MAN_PAGES } from '../../packaging/release/man-pages.ts';

const CHECKOUT = fileURLToPath(new URL('../../', import.meta.url));

const SHEBANG = /^#!\s*\/\S+(?: |\/)(?:ba)?sh\b/;
const NAMES_A_SHELL = /\b(?:(?:ba)?sh|SHELL|BASH)\b/;
// Stands for what the program puts in at run time, and has to quote itself.
const INSERTED = '${INSERTED}';

const lineAt = (text, offset) => text.slice(0, offset).split('\n').length;

/** Gives that a value, in a line before the script. */
function withInserted(script) {
  if (!script.text.includes(INSERTED)) return script;
  return { ...script, line: script.line - 1, text: `INSERTED=1\n${script.text.replace(SHEBANG, '#')}` };
}

/** The commands `sh -c '…'` of a systemd unit. */
function inUnit(text, firstLine = 1) {
  return [...text.matchAll(/^Exec\w+=\S*\/((?:ba)?sh) -c '(.*)'/gm)].map(
    ({ 1: shell, 2: script, index }) => ({
      line: firstLine + lineAt(text, index) - 1,
      shell,
      text: script.replaceAll('$$', () => '$'),
    }),
  );
}

/** What rpm runs when it installs or removes a package. */
function inSpec(text) {
  const scriptlets = /^%(?:pre|post)(?:un|trans)?\b.*\n((?:(?!%[a-z]).*\n)*)/gm;
  return [...text.matchAll(scriptlets)].map(({ 1: script, index }) => ({
    line: lineAt(text, index) + 1,
    shell: 'sh',
    text: script.replaceAll(/%\{\w+\}/g, 'macro'),
  }));
}

/**
 * The strings of a program that are shell: the word after `-c` in a call that names a shell, a constant whose name ends
 * in SCRIPT, a string that begins with `#!`, and the commands of a unit. Throws when it cannot read one of them.
 */
export function inProgram(code) {
  const source = ts.createSourceFile('program.ts', code, ts.ScriptTarget.Latest, true);
  const nodes = [];
  (function collect(node) {
    nodes.push(node);
    ts.forEachChild(node, collect);
  })(source);
  const lineOf = (node) => lineAt(code, node.getStart());
  const isString = (node) => ts.isStringLiteralLike(node) || ts.isTemplateExpression(node);
  const constants = nodes.filter((node) => ts.isVariableDeclaration(node) && node.initializer !== undefined);

  /** The values of all constants of that name, for an identifier. */
  const valuesOf = (node) =>
    ts.isIdentifier(node)
      ? constants.filter(({ name }) => name.getText() === node.text).map(({ initializer }) => initializer)
      : [node];
  const insertedBy = (node) => {
    const values = valuesOf(node);
    return values.length === 1 && isString(values[0]) ? textOf(values[0]) : INSERTED;
  };
  const textOf = (node) =>
    ts.isTemplateExpression(node)
      ? node.head.text +
        node.templateSpans.map((span) => insertedBy(span.expression) + span.literal.text).join('')
      : node.text;

  const wordAfterOption = (node) => {
    if (!ts.isArrayLiteralExpression(node)) return [];
    const at = node.elements.findIndex((word) => ts.isStringLiteralLike(word) && word.text === '-c');
    const around = ts.findAncestor(node, (above) => ts.isCallExpression(above) || ts.isStatement(above));
    return at >= 0 && NAMES_A_SHELL.test(around.getText()) ? node.elements.slice(at + 1, at + 2) : [];
  };
  const named = constants.filter(({ name }) => name.getText().endsWith('SCRIPT')).map(({ name }) => name);
  const scripts = [...nodes.flatMap(wordAfterOption), ...named].flatMap((node) => {
    const values = valuesOf(node);
    if (values.length > 0 && values.every(isString)) return values;
    throw new Error(`Line ${lineOf(node)}: make the script ${node.getText()} a string in the same file`);
  });
  const strings = nodes.filter(isString);
  const whole = strings.filter((node) => SHEBANG.test(textOf(node)));
  const shell = code.includes('/bin/bash') ? 'bash' : 'sh';
  return [
    ...[...new Set([...scripts, ...whole])].map((node) => ({
      line: lineOf(node),
      shell,
      text: textOf(node),
    })),
    ...strings.flatMap((node) => inUnit(textOf(node), lineOf(node))),
  ].map(withInserted);
}

function inFile(path, text) {
  if (/\.(ts|mjs)$/.test(path)) return inProgram(text);
  if (path.endsWith('.spec')) return inSpec(text);
  const shebang = SHEBANG.exec(text)?.[0];
  if (shebang === undefined) return inUnit(text);
  return [{ line: 1, shell: shebang.endsWith('bash') ? 'bash' : 'sh', text }];
}

/** Each script as `{ path, line, shell, text }`. */
export function shippedScripts() {
  return globSync(['src/**', 'packaging/**', 'build.mjs'], { cwd: CHECKOUT })
    .filter((path) => statSync(join(CHECKOUT, path)).isFile())
    .flatMap((path) => {
      try {
        return inFile(path, readFileSync(join(CHECKOUT, path), 'utf8')).map((script) => ({
          path,
          ...script,
        }));
      } catch (error) {
        throw new Error(`${path}: ${error.message}`, { cause: error });
      }
    });
}

/** The blocks of shell in a page of Markdown, each as `{ line, text }`. One in a list loses the list's indent. */
export const inMarkdown = (page) =>
  [...page.matchAll(/^( *)```(?:sh|bash|shell)\b.*\n([^]*?)^\1```/gm)].map(
    ({ 1: indent, 2: block, index }) => ({
      line: lineAt(page, index) + 1,
      text: block.replaceAll(new RegExp(`^${indent}`, 'gm'), ''),
    }),
  );

/** Where commands have a prompt, the other lines are their output. */
const withoutPrompts = (text) => (text.startsWith('# ') ? text.replaceAll(/^# (.*)|^.+/gm, '$1') : text);

/** The displays of a manual page that begin with a command. mdoc does not tell them from settings or output. */
export const inManPage = (page) =>
  [...page.matchAll(/(?<=^\.Bd -literal.*\n)[^]*?(?=^\.Ed)|(?<=^\.Dl ).*/gm)]
    .map(({ 0: display, index }) => ({
      line: lineAt(page, index),
      text: display
        .replaceAll('\\-', '-')
        .replaceAll('\\(aq', "'")
        .replaceAll('\\&', '')
        .replaceAll('\\e', '\\'),
    }))
    .filter(({ text }) => /^(# \S+ |ctdb\w* |etcdctl |onnode |systemctl )/.test(text))
    .map(({ line, text }) => ({ line, text: withoutPrompts(text) }));

/** What a reader pastes into a shell, each as `{ path, line, text }`. A manual page's lines are those of the finished page. */
export function blocksOfPages() {
  const withPath = (path, blocks) => blocks.map((block) => ({ path, ...block }));
  return [
    ...globSync(['*.md', '{docs,packaging}/**/*.md'], { cwd: CHECKOUT }).flatMap((path) =>
      withPath(path, inMarkdown(readFileSync(join(CHECKOUT, path), 'utf8'))),
    ),
    ...MAN_PAGES.flatMap((page) => withPath(page, inManPage(manPage(page, 0)))),
  ];
}
