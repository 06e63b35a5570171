import { checkCluster } from './cluster.ts';
import { checkConfig, type CheckedConfig } from './config.ts';
import { split } from './config-advice.ts';
import { checkEndpoints } from './endpoints.ts';
import { checkHolder, checkLock, checkPredecessor } from './lock.ts';
import { CheckFacts, checkAsPlugin } from './plugin.ts';
import { checkCtdb } from './ctdb.ts';
import { CheckReport, statusOf } from './report.ts';
import { checkSelinux } from './selinux.ts';
import { checkReach, checkSameCluster } from './stores.ts';
import { checkTlsFiles } from './tls.ts';
import { certificatesOf } from '../../inspect/tls/expiry.ts';
import { type Args, choiceOf } from '../../cli/table.ts';
import { withLockString } from '../../ctdb/lock-string.ts';
import { readCtdbConf } from '../../ctdb/conf.ts';
import { findEndpoints } from '../../inspect/lock.ts';
import { type CommandContext, type CommandStatus, unlessInterrupted } from '../context.ts';
import type { Endpoint } from '../../config/config.ts';
import { SetupError } from '../../base/errors.ts';
import { makeAdminMembers } from '../../etcd/admin-client.ts';
import { Members } from '../../cluster/members.ts';
import { timingOf } from '../../config/timing.ts';

/** One run of `check`: what it may use, and what it collects. */
interface CheckRun {
  readonly context: CommandContext;
  readonly report: CheckReport;
  readonly facts: CheckFacts;
  /** Sends no request that writes an entry into the raft log, except a login with a password. */
  readonly onlyReads: boolean;
}

/**
 * Tests everything that the lock needs.
 * @returns 0 all is well, 1 the lock works but there are warnings, 2 not ready; as a plugin also 3, unknown
 */
export function run(args: Args<'check'>, context: CommandContext): Promise<CommandStatus> {
  return unlessInterrupted(check(args, context), context, args.options.plugin ? 3 : 2);
}

async function check(args: Args<'check'>, context: CommandContext): Promise<CommandStatus> {
  const report = new CheckReport(context.out, context.err, args.options.json || args.options.plugin);
  const facts = new CheckFacts();
  const examineAll = (onlyReads: boolean): Promise<void> =>
    examine(args, { context, report, facts, onlyReads });
  if (args.options.plugin)
    return checkAsPlugin((args.options.timeout ?? 10) * 1_000, context, report, facts, () =>
      examineAll(true),
    );
  await examineAll(false);
  report.progress('');
  const status = statusOf(report);
  if (args.options.json) {
    const verdict = (['ok', 'warnings', 'broken'] as const)[status];
    const results = report.findings.map((finding) => ({ ...finding, remedy: finding.remedy ?? null }));
    context.out.write(`${JSON.stringify({ verdict, results }, undefined, 2)}\n`);
  } else context.out.write(`${report.summary()}\n`);
  return status;
}

/** Tests the configuration, then etcd, then CTDB and SELinux. */
async function examine(args: Args<'check'>, run: CheckRun): Promise<void> {
  const { context, report } = run;
  const ctdb = await readCtdbConf(context.run, context.env);
  const checked = await checkConfig(
    withLockString(choiceOf(args.options), ctdb.lock, context.env),
    context,
    report,
  );
  const clusterId = checked === undefined ? undefined : await checkEtcd(checked, run);
  report.progress('asking CTDB and SELinux');
  await checkCtdb(ctdb, { checked, clusterId, view: run.facts.view }, context, report);
  await checkSelinux(context, report);
}

/**
 * Tests everything that the lock needs of etcd. Resolves to the ID of the cluster that answers; undefined when none
 * answers.
 */
async function checkEtcd(
  checked: CheckedConfig,
  { context, report, facts, onlyReads }: CheckRun,
): Promise<string | undefined> {
  const { config } = checked;
  await checkTlsFiles(config, context.clock.wallNow(), report);
  let endpoints: readonly Endpoint[];
  try {
    endpoints = await findEndpoints(config);
  } catch (error) {
    if (!(error instanceof SetupError)) throw error;
    report.problem(error.id, ...split(error.message, 'correct srv_domain or DNS'));
    return undefined;
  }
  const members = makeAdminMembers(config, endpoints);
  facts.endpoints = members.length;
  facts.certificates.push(...(await certificatesOf(config.tls)));
  report.expect(members.map(({ endpoint }) => endpoint));
  if (config.srvDomain !== undefined)
    report.ok('srv-ok', `${members.length} members under ${config.srvDomain}`);
  const asked = new Members(members, context.clock, timingOf(config));
  try {
    const seen = await checkEndpoints(checked, members, context, report, facts, onlyReads ? 1 : undefined);
    if (facts.looks.length === 0) return undefined;
    await checkCluster(config, seen, context, report, onlyReads);
    await checkSameCluster(checked.directory, seen, context, report);
    facts.view = await checkHolder(checked, asked, context, report);
    // If the directory can be read without a login, it can be written without one too.
    if (facts.view !== undefined && config.login === undefined && config.tls.certFile === undefined)
      report.note('login-none', 'etcd asks for no login: anyone who reaches it can take the lock away');
    const answering = seen.flatMap(({ answers, member }) => (answers ? [member] : []));
    const found = { ...checked, config: { ...config, endpoints } };
    if (facts.view !== undefined && !onlyReads) await checkLock(found, asked, answering, context, report);
    await checkPredecessor(found, context, report);
    if (await checkReach(answering, context, report)) return undefined;
    const ids = new Set(seen.flatMap(({ header }) => header?.clusterId ?? []));
    return ids.size === 1 ? [...ids][0] : undefined;
  } finally {
    asked.close();
  }
}
