// The rare refusals, which no member of the integration tests gives.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { diagnosticText } from '../../../src/base/diagnostic.ts';
import { EtcdError } from '../../../src/base/errors.ts';
import { explainAuthentication } from '../../../src/inspect/authentication.ts';
import { explainDistrust } from '../../../src/inspect/tls/distrust.ts';
import { explainAlert } from '../../../src/inspect/tls/refusal.ts';
import { Authority } from '../../support/certificates.ts';
import { temporaryDirectory } from '../../support/processes.ts';
import { configWith } from '../../support/transport.ts';

function assertExplains(diagnostic, id, names) {
  assert.equal(diagnostic.id, id);
  assert.ok(diagnostic.remedy);
  assert.match(diagnosticText(diagnostic), names);
}

for (const [alert, certFile, id, names] of [
  ['certificate required', undefined, 'tls-wants-cert', /\bcert\b/],
  ['unknown ca', '/own.pem', 'tls-refused-cert', /own\.pem.*--trusted-ca-file/],
  ['protocol version', undefined, 'tls-version', /1\.2/],
  ['unrecognized name', undefined, 'tls-refused', /server_name/],
  ['handshake failure', undefined, 'tls-refused', /--cipher-suites/],
  ['no application protocol', undefined, 'net-http1', /hosts/],
  ['internal error', undefined, 'tls-closed', /log/],
])
  test(`the TLS alert "${alert}" is ${id}`, () =>
    assertExplains(explainAlert(alert, { certFile }, []), id, names));

for (const [text, id, names] of [
  ['unable to get local issuer certificate', 'tls-authority', /ca_cert/],
  ['permitted subtree violation', 'tls-constraints', /nameConstraints/],
  ['path length constraint exceeded', 'tls-usage', /pathlen/],
  ['unhandled critical extension', 'tls-distrust', /unhandled critical extension/],
])
  test(`OpenSSL's "${text}" is ${id}`, () =>
    assertExplains(explainDistrust(text, { sent: [], authorities: [] }), id, names));

test('a failure of TLS without an identifier of its own is tls-other', () =>
  assert.equal(new EtcdError('tls', 'a:1', 'failed').id, 'tls-other'));

const ca = await Authority.make(await temporaryDirectory('explanations'), 'ca');
for (const [commonName, kind, id, names] of [
  ['', 'auth', 'auth-no-cn', /CN.*username/],
  ['fs 1', 'auth', 'auth-no-cn', /"fs 1".*username/],
  ['fs 1', 'permission', 'auth-cn', /user add 'fs 1'.*readwrite \/locks\//],
])
  test(`a refusal of kind ${kind} to the certificate of "${commonName}" is ${id}`, async () => {
    const config = configWith({ tls: await ca.issue({ commonName }) });
    assertExplains(
      await explainAuthentication(new EtcdError(kind, 'a:1', kind), config, '/locks/'),
      id,
      names,
    );
  });
