/** The texts of `--help` and `--version`: whole lines, each with its line feed. */
import { fillLines } from './output.ts';
import type { CommandSpec, OptionSpec } from './spec.ts';
import { COMMAND_NAMES, type CommandName, COMMANDS, optionsOf, PROGRAM } from './table.ts';

const COLUMNS = 80;

const wrap = (text: string, indent = 0): string =>
  fillLines(text.split(/\s+/), COLUMNS - indent).join(`\n${' '.repeat(indent)}`);

function definitions(rows: readonly (readonly [term: string, meaning: string])[]): string {
  const width = Math.max(...rows.map(([term]) => term.length));
  return rows.map(([term, meaning]) => `  ${term.padEnd(width)}  ${wrap(meaning, width + 4)}`).join('\n');
}

const longForm = (name: string, { value }: OptionSpec): string =>
  value ? `--${name} ${value.name}` : `--${name}`;

function optionList(command: CommandName | undefined): string {
  return definitions(
    Object.entries(optionsOf(command)).map(([name, spec]) => [
      (spec.short ? `-${spec.short}, ` : '') + longForm(name, spec),
      spec.help,
    ]),
  );
}

/** The first lines of the help. They also follow a mistake. */
export function usageLines(command: CommandName | undefined): string[] {
  if (command === undefined)
    return [`Usage: ${PROGRAM} [OPTION...]`, `       ${PROGRAM} ${COMMAND_NAMES.join('|')} [OPTION...]`];
  const { options, operand }: CommandSpec = COMMANDS[command];
  const required = Object.entries(options).flatMap(([name, spec]) =>
    spec.required ? longForm(name, spec) : [],
  );
  const word = operand && operand.name + (operand.repeats ? '...' : '');
  const operands = word === undefined ? [] : [operand?.optional ? `[${word}]` : word];
  return [['Usage:', PROGRAM, command, ...required, '[OPTION...]', ...operands].join(' ')];
}

export function exitStatusText(command: CommandName): string {
  return `Exit status: ${COMMANDS[command].exitStatus}, 3 the output could not be written.`;
}

/** @param command undefined: the whole program */
export function helpText(command?: CommandName): string {
  return `${usageLines(command).join('\n')}\n\n${command === undefined ? programHelp() : commandHelp(command)}`;
}

function commandHelp(command: CommandName): string {
  const { description, examples } = COMMANDS[command];
  return `${wrap(description)}

Options:
${optionList(command)}

${wrap(exitStatusText(command))}

Examples:
${examples.map((example) => `  ${PROGRAM} ${example}\n`).join('')}`;
}

function programHelp(): string {
  return `Takes CTDB's cluster lock in etcd v3, answers with one byte on standard output,
and holds the lock until SIGTERM or until its parent process exits. CTDB starts
it by the line "cluster lock" in the section [cluster] of ctdb.conf, compares
that line between the nodes, and shuts down a node that differs.
"${PROGRAM} check" prints the line for your cluster.

Commands for administrators, each with its own --help:
${definitions(COMMAND_NAMES.map((name) => [name, COMMANDS[name].summary]))}

Options:
${optionList(undefined)}

Answers: 0 the lock is held, 1 another node holds it, 3 an error; one line on
standard error then says what to do. 2 is an error that lets a recovery go on.
`;
}

/** Set at build time. */
export interface BuildInfo {
  readonly version: string;
  /** The commit in hex, or a word when it is unknown. */
  readonly commit: string;
  /** The version of the etcd3 package. */
  readonly etcd3: string;
}

export function versionText(
  build: BuildInfo,
  runtime: Pick<NodeJS.ProcessVersions, 'node' | 'openssl'>,
): string {
  return `${PROGRAM} ${build.version} (commit ${build.commit})
Node.js ${runtime.node}, OpenSSL ${runtime.openssl}, etcd3 ${build.etcd3}
`;
}
