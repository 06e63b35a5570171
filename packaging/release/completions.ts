/** The completions for bash and zsh, made of the table of commands and options. */
// cspell:words compdef compgen compopt COMPREPLY CWORD esac mapfile zshcompsys
import type { CommandSpec, OptionSpec } from '../../src/cli/spec.ts';
import { COMMAND_NAMES, type CommandName, COMMANDS, optionsOf, PROGRAM } from '../../src/cli/table.ts';

const isPath = (placeholder = ''): boolean => ['FILE', 'DIR', 'PATH'].includes(placeholder);

const operandOf = (command: CommandName): CommandSpec['operand'] =>
  (COMMANDS[command] as CommandSpec).operand;

const spellings = (name: string, { short }: OptionSpec): string[] =>
  short ? [`-${short}`, `--${name}`] : [`--${name}`];

export function bashCompletion(): string {
  const all = [undefined, ...COMMAND_NAMES].flatMap((command) => Object.entries(optionsOf(command)));
  const pattern = (wantsPath: boolean): string => {
    const matching = all.filter(([, { value }]) => value && isPath(value.name) === wantsPath);
    return [...new Set(matching.flatMap(([name, spec]) => spellings(name, spec)))].join(' | ');
  };
  const words = (command?: CommandName): string => `--${Object.keys(optionsOf(command)).join(' --')}`;
  const cases = COMMAND_NAMES.map(
    (name) => `    ${name}) offer=(-W '${words(name)}'${isPath(operandOf(name)?.name) ? ' -f' : ''}) ;;`,
  );
  return `# Completion of ${PROGRAM} for bash.

_${PROGRAM}() {
  local command='' at offer
  for ((at = 1; at < COMP_CWORD; at++)); do
    case \${COMP_WORDS[at]} in
      ${pattern(true)} | ${pattern(false)}) ((at++)) ;;
      ${COMMAND_NAMES.join(' | ')}) command=\${command:-\${COMP_WORDS[at]}} ;;
    esac
  done
  case $command in
${cases.join('\n')}
    *) offer=(-W '${COMMAND_NAMES.join(' ')} ${words()}') ;;
  esac
  case \${COMP_WORDS[COMP_CWORD - 1]} in
    ${pattern(true)}) offer=(-f) ;;
    ${pattern(false)}) offer=(-W '') ;;
  esac
  [[ \${offer[-1]} == -f ]] && compopt -o filenames 2>/dev/null
  mapfile -t COMPREPLY < <(compgen "\${offer[@]}" -- "\${COMP_WORDS[COMP_CWORD]}")
}
complete -F _${PROGRAM} ${PROGRAM}
`;
}

/** The call of `_arguments` (zshcompsys(1)) for a command, or for the helper. */
function zshArguments(command: CommandName | undefined): string {
  const escape = (text: string): string => text.replace(/\s+/g, ' ').replace(/[[\]:"]/g, '\\$&');
  const action = (name: string): string => `:${escape(name)}:${isPath(name) ? '_files' : ' '}`;
  const specs = Object.entries(optionsOf(command)).flatMap(([name, spec]) => {
    const forms = spellings(name, spec);
    const prefix = spec.repeats ? '*' : `(${forms.join(' ')})`;
    return forms.map(
      (form) => `${prefix}${form}[${escape(spec.help)}]${spec.value ? action(spec.value.name) : ''}`,
    );
  });
  const names = command === undefined ? COMMAND_NAMES : [command];
  specs.push(
    `1:command:((${names.map((name) => `${name}\\:"${escape(COMMANDS[name].summary)}"`).join(' ')}))`,
  );
  const operand = command && operandOf(command);
  if (operand) specs.push((operand.repeats ? '*' : '2') + action(operand.name));
  return ['_arguments :', ...specs.map((spec) => `'${spec.replaceAll("'", `'\\''`)}'`)].join(' \\\n    ');
}

export function zshCompletion(): string {
  return `#compdef ${PROGRAM}

case \${words[(r)(${COMMAND_NAMES.join('|')})]} in
${[...COMMAND_NAMES, undefined].map((name) => `  ${name ?? '*'}) ${zshArguments(name)} ;;`).join('\n')}
esac
`;
}
