import { say } from '../cli/layout.ts';
import type { CommandContext } from './context.ts';

/**
 * Asks whether to do what the command has just shown. Nobody can agree to what could not be written, not even by --force.
 * @param refusal what is said otherwise, such as `Nothing changed`
 */
export async function confirm(
  { question, refusal, isForced = false }: { question: string; refusal: string; isForced?: boolean },
  { ask, out, err }: CommandContext,
): Promise<boolean> {
  const wasShown = out.failure?.isUnread !== false;
  if (wasShown && isForced) return true;
  const answer = wasShown ? await ask(`${question} [y/N] `) : 'no';
  if (/^y(es)?$/i.test(answer?.trim() ?? '')) return true;
  say(err, `${refusal}${answer === undefined ? ': there is no terminal to ask on, use --force' : ''}`);
  return false;
}
