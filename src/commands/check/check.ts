/** `check` has three steps: `inspect/` gathers facts, `checklist.ts` judges them, `report.ts` or `plugin.ts` prints. */
import { sleepUntil } from '../../base/clock.ts';
import { asDiagnostic, DiagnosticError } from '../../base/errors.ts';
import { paint } from '../../cli/output.ts';
import { type Args, choiceOf } from '../../cli/table.ts';
import { type Facts, gatherFacts, type InspectionOptions } from '../../inspect/facts.ts';
import { findUnrecorded } from '../../setup/journal/unrecorded.ts';
import { FILES } from '../../setup/node/layout.ts';
import { type CommandContext, type CommandStatus, unlessInterrupted } from '../context.ts';
import { withMemberOnly } from '../joined.ts';
import { readKnownNodes } from '../node-name.ts';
import { runChecks } from './checklist.ts';
import { statusOf } from './finding.ts';
import { hasNothingToTest, inspectJoined } from './joined-facts.ts';
import { pluginResult } from './plugin.ts';
import { reportBrief, reportJson, reportText } from './report.ts';

// That of most monitoring plugins.
const PLUGIN_TIMEOUT_S = 10;

const STEPS = {
  endpoints: 'connecting to etcd',
  dryRun: 'granting, renewing and revoking a test lease',
  node: 'asking CTDB and SELinux',
};

export function run(args: Args<'check'>, context: CommandContext): Promise<CommandStatus> {
  const facts: Facts = { hostName: context.host.hostName, wallNowMs: context.clock.wallNow() };
  return args.options.plugin
    ? unlessInterrupted(asPlugin(facts, args, context), context, 3)
    : unlessInterrupted(asReport(facts, args, context), context);
}

async function gather(
  facts: Facts,
  options: Args<'check'>['options'],
  context: CommandContext,
  how: InspectionOptions,
): Promise<void> {
  const state = options.config === undefined ? await findUnrecorded(context.env) : undefined;
  if (state !== undefined) {
    facts.joined = { state };
    if (await hasNothingToTest(context)) return;
  }
  const naming = readKnownNodes(context.run).then((known) => (facts.knownNodes = known));
  const system = await withMemberOnly(context, options.config).catch(asDiagnostic);
  if (system instanceof DiagnosticError) Object.assign(facts, { configFailure: system });
  else await gatherFacts(facts, choiceOf(options), system, how);
  // A configuration that names a lost file is refused as a whole.
  const hasLostFile = options.config === undefined && facts.configFailure?.id === 'conf-file';
  if (hasLostFile || facts.config?.tls.certFile === FILES.client)
    facts.joined ??= await inspectJoined(context, facts);
  await naming;
}

async function asReport(
  facts: Facts,
  { options }: Args<'check'>,
  context: CommandContext,
): Promise<CommandStatus> {
  const { out, err, version } = context;
  const showProgress = (text: string): void => {
    if (err.isTerminal && !options.json && !options.brief) err.write(`\r\u001b[K${text}`);
  };
  await gather(facts, options, context, {
    isReadOnly: false,
    asksStorage: true,
    onStep: (step) => {
      showProgress(paint(err, 'dim', `${STEPS[step]} ...`));
    },
  });
  showProgress('');
  const findings = runChecks(facts);
  if (options.json) out.write(reportJson(findings, facts, version));
  else if (options.brief) out.write(reportBrief(findings, facts, version, out));
  else out.write(reportText(findings, options.verbose, out));
  return statusOf(findings);
}

async function asPlugin(
  facts: Facts,
  { options }: Args<'check'>,
  context: CommandContext,
): Promise<CommandStatus> {
  const { clock, out } = context;
  const timeoutMs = (options.timeout ?? PLUGIN_TIMEOUT_S) * 1_000;
  const startedAtMs = clock.now();
  const timer = new AbortController();
  const isComplete = await Promise.race([
    gather(facts, options, context, { isReadOnly: true, asksStorage: false }).then(() => true),
    sleepUntil(clock, startedAtMs + timeoutMs, timer.signal).then(() => false),
  ]);
  timer.abort();
  const { status, line } = pluginResult(facts, runChecks(facts), {
    isComplete,
    timeoutMs,
    tookMs: clock.now() - startedAtMs,
  });
  out.write(line);
  return status;
}
