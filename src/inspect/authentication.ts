import type { EtcdError } from '../base/errors.ts';
import type { Config } from '../config/config.ts';
import { shellWord } from '../base/shell-word.ts';
import { type Diagnostic, paste } from '../base/diagnostic.ts';
import { commonNameIn } from './tls/certificate.ts';
import { loadTls } from './tls/tls-files.ts';

const AS_ROOT = "as etcd's root, and with an existing role as ROLE,";

/**
 * Why the member refuses the user of the configuration: that of `username`, or of the client certificate.
 * @param directory that the user must be able to read and write
 * @returns undefined when this has nothing to add to what the helper says
 */
export async function explainAuthentication(
  { kind, id }: EtcdError,
  { login, tls }: Config,
  directory: string,
): Promise<Diagnostic | undefined> {
  const grant = [
    'grant read and write:',
    paste(`etcdctl role grant-permission --prefix=true ROLE readwrite ${shellWord(directory)}`),
  ];
  const isDenied = kind === 'permission';
  if (login !== undefined) {
    const { username } = login;
    if (isDenied)
      return {
        id: 'auth-permission',
        message: `permission denied to user "${username}" on ${directory}`,
        remedy: [
          AS_ROOT,
          grant,
          'and give the user that role:',
          paste(`etcdctl user grant-role ${shellWord(username)} ROLE`),
        ],
      };
    // A name that etcd has not accepted is not shown: it can be `user:password`, or swapped with the password.
    return id === 'auth-wrong'
      ? {
          id,
          message: 'wrong user name or password',
          remedy: 'correct username and password_file or password',
        }
      : undefined;
  }
  const { certFile } = tls;
  const [own] = certFile === undefined ? [] : (await loadTls(tls)).ownChain;
  if (certFile === undefined || own === undefined)
    return isDenied
      ? { id: 'auth-permission', message: `permission denied on ${directory}`, remedy: [AS_ROOT, grant] }
      : undefined;
  const name = commonNameIn(own.certificate.subject);
  if (name === undefined)
    return {
      id: 'auth-no-cn',
      message: `the member requires authentication, and cert "${certFile}" names no user: it has no CN`,
      remedy: 'reissue it with an etcd user as CN, or set username and password_file',
    };
  if (!isDenied)
    return {
      id: 'auth-no-cn',
      message: `the member requires authentication, and does not accept the CN of cert "${certFile}" ("${name}") as a user`,
      remedy:
        'set username and password_file; etcd takes a CN as a user only where it requires certificates of all clients',
    };
  const user = shellWord(name);
  return {
    id: 'auth-cn',
    message: `permission denied to "${name}", the CN of cert "${certFile}", on ${directory}`,
    remedy: [
      AS_ROOT,
      'create the user if etcd has none:',
      paste(`etcdctl user add ${user} --no-password`),
      'give it a role:',
      paste(`etcdctl user grant-role ${user} ROLE`),
      'and',
      grant,
    ],
  };
}
