/** The form of an entry in `table.ts`, and the types of the values that the parser makes of it. */

/** The value of an option. */
export interface ValueSpec<T = unknown> {
  /** Its placeholder in the help. Shells complete file names for `FILE`, `DIR` and `PATH`. */
  readonly name: string;
  /** What is valid, as a noun phrase. */
  readonly want: string;
  /** Undefined for an invalid text. */
  readonly read: (text: string) => T | undefined;
}

export interface OptionSpec {
  readonly help: string;
  readonly short?: string;
  /** Without it the option is a flag. Commands that share the name of an option have to agree on this. */
  readonly value?: ValueSpec;
  /** A flag is counted, values are collected. Otherwise the last value counts. */
  readonly repeats?: true;
  readonly required?: true;
  /** Options that cannot be given with this one. */
  readonly excludes?: readonly string[];
  /** An option without which this one has no meaning. */
  readonly requires?: string;
  /** The identifier of mistakes with this option, if not `cli-option`. */
  readonly id?: string;
}

export interface CommandSpec {
  /** One line in the list of commands. */
  readonly summary: string;
  /** One paragraph. Like the other texts, it is wrapped when it is printed. */
  readonly description: string;
  /** Begins the line about a failure: `Cannot release the lock`. */
  readonly failure: string;
  readonly options: Readonly<Record<string, OptionSpec>>;
  /** The positional argument: exactly one, or with `repeats` at least one. With `optional` it may be left out. */
  readonly operand?: { readonly name: string; readonly repeats?: true; readonly optional?: true };
  /** What 0, 1 and 2 mean. For every command, 3 means that the output could not be written. */
  readonly exitStatus: string;
  /** Command lines, without the name of the program. */
  readonly examples: readonly string[];
}

type ValueOf<Option> = Option extends { readonly value: ValueSpec<infer T> }
  ? Option extends { readonly repeats: true }
    ? readonly T[]
    : Option extends { readonly required: true }
      ? T
      : T | undefined
  : Option extends { readonly repeats: true }
    ? number
    : boolean;

/** The parsed options, by their long names. */
export type Values<Options> = { readonly [Name in keyof Options]: ValueOf<Options[Name]> };

export function path(name: 'FILE' | 'DIR' | 'PATH'): ValueSpec<string> {
  return { name, want: 'a path', read: (text) => (text === '' ? undefined : text) };
}

export function integer(name: string, min: number, max: number): ValueSpec<number> {
  const read = (text: string): number | undefined =>
    /^\d+$/.test(text) && Number(text) >= min && Number(text) <= max ? Number(text) : undefined;
  return { name, want: `a whole number from ${min} to ${max}`, read };
}
