import { createPrivateKey, type KeyObject } from 'node:crypto';
import { paste } from '../../base/diagnostic.ts';
import { shellWord } from '../../base/shell-word.ts';
import { DiagnosticError } from '../../base/errors.ts';
import { converted, intoPrivateFile } from './file-format.ts';
import type { NamedFile, FiledBlock } from './pem.ts';

/**
 * Reads one private key.
 * @param password of an encrypted key
 * @throws {DiagnosticError} when the block is not a usable key
 */
export function readPrivateKey(
  { label, body }: FiledBlock,
  { key, path }: NamedFile,
  password: Buffer | undefined,
): KeyObject {
  const what = `the private key in ${key} "${path}"`;
  if (label === 'OPENSSH PRIVATE KEY')
    throw new DiagnosticError(
      'tls-format',
      `${what} is in OpenSSH format`,
      // ssh-keygen of OpenSSH 9.2 reports success for an Ed25519 key, and keeps its format.
      Buffer.from(body, 'base64').includes('ssh-ed25519')
        ? 'make a new key with openssl, and a certificate for it'
        : ['convert it in place:', paste(`ssh-keygen -p -m PKCS8 -f ${shellWord(path)}`)],
    );
  const isEncrypted = label === 'ENCRYPTED PRIVATE KEY' || /^Proc-Type:\s*4,\s*ENCRYPTED/m.test(body);
  if (isEncrypted && password === undefined)
    throw new DiagnosticError('tls-key-password', `${what} needs a password`, 'set key_password_file');
  try {
    return createPrivateKey({
      key: `-----BEGIN ${label}-----\n${body.trim()}\n-----END ${label}-----\n`,
      ...(password === undefined ? {} : { passphrase: password }),
    });
  } catch (error) {
    if (!isEncrypted)
      throw new DiagnosticError(
        'tls-no-key',
        `${what} cannot be read`,
        `set ${key} to the PEM file with the private key of cert`,
      );
    // OpenSSL 3 has old ciphers only in its legacy provider, which this program does not contain.
    if (error instanceof Error && 'code' in error && error.code === 'ERR_OSSL_EVP_UNSUPPORTED') {
      const command = intoPrivateFile('openssl pkey -provider legacy -provider default -in IN -aes256');
      throw new DiagnosticError(
        'tls-key-cipher',
        `${what} is encrypted in an old way, which OpenSSL 3 cannot read`,
        converted(command, path, '.aes'),
      );
    }
    throw new DiagnosticError(
      'tls-key-wrong',
      `${what} cannot be decrypted with the given password`,
      'correct the password in key_password_file',
    );
  }
}
