import { parseArgs } from 'node:util';
import { UsageError } from '../base/errors.ts';
import { nearest } from '../base/nearest.ts';
import { quote } from '../base/quote.ts';
import type { ConfigChoice } from '../config/loader.ts';
import type { CommandSpec, OptionSpec, Values } from './spec.ts';
import {
  type Args,
  choiceOf,
  COMMAND_NAMES,
  type CommandName,
  COMMANDS,
  type HELPER_OPTIONS,
  optionsOf,
  PROGRAM,
} from './table.ts';

/** What a command line asks for. Help without a topic is about the whole program. */
export type Invocation =
  | Args
  | ({ readonly command: 'helper' } & ConfigChoice)
  | { readonly command: 'version' }
  | { readonly command: 'help'; readonly topic: CommandName | undefined };

interface OptionToken {
  readonly name: string;
  readonly rawName: string;
  readonly value: string | undefined;
  readonly inlineValue: boolean | undefined;
}

// Options may come before the command, so the line is split into tokens before the command is known.
const ALL_OPTIONS = new Map([...COMMAND_NAMES, undefined].flatMap((name) => Object.entries(optionsOf(name))));
const SYNTAX = Object.fromEntries(
  [...ALL_OPTIONS].map(([name, { short, value }]) => [
    name,
    { type: value ? 'string' : 'boolean', ...(short && { short }) } as const,
  ]),
);

/**
 * Reads the arguments after the program's name.
 * @throws {UsageError} that names the first mistake, and what may have been meant
 */
export function parseCommandLine(argv: readonly string[]): Invocation {
  const { positionals, tokens } = parseArgs({
    args: [...argv],
    options: SYNTAX,
    strict: false,
    tokens: true,
  });
  const wantsHelp = positionals[0] === 'help'; // `help check` means `check --help`
  const [word, ...operands] = positionals.slice(wantsHelp ? 1 : 0);
  const given = tokens.filter((token) => token.kind === 'option');
  // The order matters. The word after a mistyped option looks like a command, and the options after a mistyped command
  // look wrong. So options that no command has come first.
  for (const token of given) checkSyntax(token);
  const command = word === undefined ? undefined : commandNamed(word);
  for (const token of given) checkBelongs(token, command);

  if (wantsHelp || has(given, 'help')) return { command: 'help', topic: command };
  if (has(given, 'version')) return { command: 'version' };
  const options = Object.fromEntries(
    Object.entries(optionsOf(command)).map(([name, spec]) => [name, readOption(name, spec, given)]),
  );
  if (command === undefined) {
    const values = options as Values<typeof HELPER_OPTIONS>;
    return { command: 'helper', ...choiceOf(values, values.verbose) };
  }
  return { command, options, operands: readOperands(command, operands) } as Args;
}

const has = (given: readonly OptionToken[], name: string): boolean =>
  given.some((token) => token.name === name);

/** Refuses an option that no command has, and one with a value too many or too few. */
function checkSyntax({ name, rawName, value, inlineValue }: OptionToken): void {
  const spec = ALL_OPTIONS.get(name);
  if (spec === undefined) {
    const near = nearest(
      rawName,
      [...ALL_OPTIONS.keys()].map((option) => `--${option}`),
    );
    const hint = near === undefined ? '' : `, did you mean ${near}`;
    throw new UsageError('cli-option', `Unknown option ${quote(rawName)}${hint}`);
  }
  if (spec.value === undefined) {
    if (value !== undefined) throw new UsageError('cli-option', `Option ${rawName} takes no value`);
  } else if (value === undefined || (inlineValue !== true && /^-./.test(value))) {
    // A value that looks like an option is more likely a missing value. `--config=-a` passes such a value.
    throw new UsageError(
      spec.id ?? 'cli-option',
      `Option ${rawName} has no value, want ${rawName} ${spec.value.name}`,
    );
  }
}

function commandNamed(word: string): CommandName {
  const command = COMMAND_NAMES.find((name) => name === word);
  if (command !== undefined) return command;
  const near = nearest(word, [...COMMAND_NAMES, 'help']);
  const hint =
    near === undefined
      ? `want ${COMMAND_NAMES.join(', ')} or none; the name of a lock goes after --name`
      : `did you mean ${near}`;
  throw new UsageError('cli-command', `Unknown command ${quote(word)}, ${hint}`);
}

function checkBelongs({ name, rawName }: OptionToken, command: CommandName | undefined): void {
  if (name in optionsOf(command)) return;
  const owners = COMMAND_NAMES.filter((other) => name in optionsOf(other)).join(', ');
  throw new UsageError(
    'cli-option',
    command === undefined
      ? `Option ${rawName} needs a command: ${owners}`
      : `Command ${command} has no option ${rawName}, see ${PROGRAM} ${command} --help`,
  );
}

/** The value of one option, of the type that `Values` gives it. */
function readOption(name: string, spec: OptionSpec, given: readonly OptionToken[]): unknown {
  const { value, repeats, required, excludes, requires, id = 'cli-option' } = spec;
  const refuse = (problem: string): never => {
    throw new UsageError(id, `Option --${name} ${problem}`);
  };
  const texts = given.filter((token) => token.name === name).map((token) => token.value ?? '');
  if (texts.length > 0) {
    const excluded = excludes?.find((other) => has(given, other));
    if (excluded !== undefined) refuse(`cannot be combined with --${excluded}`);
    if (requires !== undefined && !has(given, requires)) refuse(`needs --${requires}`);
  } else if (required) refuse('is required');
  if (value === undefined) return repeats ? texts.length : texts.length > 0;
  const read = (text: string): unknown => value.read(text) ?? refuse(`is ${quote(text)}, want ${value.want}`);
  return repeats ? texts.map(read) : texts.slice(-1).map(read)[0];
}

function readOperands(command: CommandName, words: readonly string[]): readonly string[] {
  const { operand }: CommandSpec = COMMANDS[command];
  if (operand !== undefined && !operand.optional && words.length === 0)
    throw new UsageError('cli-command', `Missing argument after ${command}, want ${operand.name}`);
  const extra = words[operand === undefined ? 0 : 1];
  if (extra === undefined || operand?.repeats) return words;
  const want = operand === undefined ? 'options only' : `one ${operand.name}`;
  throw new UsageError('cli-command', `Unexpected argument ${quote(extra)} after ${command}, want ${want}`);
}
