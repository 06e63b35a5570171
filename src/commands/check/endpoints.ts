import type { CheckedConfig } from './config.ts';
import { lookAt, type SeenEndpoint } from '../../inspect/endpoint.ts';
import type { CheckReport } from './report.ts';
import { reportSeen } from './endpoint-reports.ts';
import type { CommandContext } from '../context.ts';
import { EtcdError } from '../../base/errors.ts';
import type { AdminMember } from '../../etcd/admin.ts';
import { certificatesShown } from '../../inspect/tls/expiry.ts';
import { untrustedCertificates } from '../../inspect/connection.ts';
import { explain } from './explain.ts';
import type { CheckFacts } from './plugin.ts';

const TIMED_QUESTIONS = 3;

/**
 * Checks every endpoint: name, connection, TLS, login, version. Reports the results in the order of the configuration.
 * @param facts gets what is known of each endpoint as soon as it is known
 */
export async function checkEndpoints(
  checked: CheckedConfig,
  members: readonly AdminMember[],
  context: CommandContext,
  report: CheckReport,
  { looks, certificates }: CheckFacts,
  timedQuestions = TIMED_QUESTIONS,
): Promise<readonly SeenEndpoint[]> {
  const { config, directory } = checked;
  report.progress(`asking ${members.map(({ endpoint }) => endpoint).join(', ')}`);
  const { clock } = context;
  const found = await Promise.all(
    members.map(async (member) => {
      const look = await lookAt(member, { config, directory, clock, timedQuestions });
      if (!(look instanceof EtcdError)) {
        looks.push(look);
        return { member, look };
      }
      const untrusted = await untrustedCertificates(member.address, look);
      certificates.push(...certificatesShown(member.endpoint, untrusted));
      return { member, cause: await explain(look, checked, member.address) };
    }),
  );
  return found.map(({ member, look, cause }): SeenEndpoint => {
    if (look !== undefined) {
      reportSeen(look, config, clock.wallNow(), report);
      return look.seen;
    }
    const { id, message, remedy } = cause;
    report.add({
      verdict: looks.length > 0 ? 'warning' : 'problem',
      area: id.startsWith('tls-') ? 'tls' : id.startsWith('auth-') ? 'login' : 'connect',
      id,
      endpoint: member.endpoint,
      text: message,
      remedy: remedy ?? 'check that etcd runs there and that no firewall blocks the connection',
    });
    return { ...NOTHING_SEEN, member };
  });
}

const NOTHING_SEEN = {
  answers: false,
  token: undefined,
  status: undefined,
  alarms: undefined,
  version: undefined,
  header: undefined,
} as const;
