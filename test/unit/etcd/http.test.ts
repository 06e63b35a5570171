import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer as createHttpServer } from 'node:http';
import { createServer } from 'node:net';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { httpRequest } from '../../../src/etcd/http.ts';

async function ask(context, server, request = {}) {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  context.after(() => server.close());
  const where = { host: '127.0.0.1', port: server.address().port, path: '/a?b' };
  return httpRequest({ ...where, signal: context.signal, ...request });
}

const answering = (answer) =>
  createServer((socket) => socket.on('error', () => {}).once('data', () => answer(socket)));

test('a body is posted whole, and a response that is written in parts comes back whole', async (context) => {
  const echo = createHttpServer(async (request, response) => {
    const body = await text(request);
    response.writeHead(404, { 'X-Asked': `${request.method} ${request.url} ${request.headers.token}` });
    response.write(body);
    response.end('\r\n\r\nend');
  });
  const { status, headers, body } = await ask(context, echo, { body: 'é€', headers: { Token: 't' } });
  assert.deepEqual([status, headers.get('x-asked'), body], [404, 'POST /a?b t', 'é€\r\n\r\nend']);
});

for (const answer of ['', 'SSH-2.0-OpenSSH\r\n\r\n', 'HTTP/1.0 200 OK\r\nDate: '])
  test(`${JSON.stringify(answer)} is no response`, (context) =>
    assert.rejects(
      ask(
        context,
        answering((socket) => socket.end(answer)),
      ),
      /response/,
    ));

test('a response without an end is cut', async (context) => {
  const endless = answering((socket) => socket.write(`HTTP/1.0 200 OK\r\n\r\n${'a'.repeat(2 ** 20)}`));
  assert.ok((await ask(context, endless)).body.length < 2 ** 19);
});

for (const tls of [undefined, {}])
  test(`the signal ends the wait for a silent ${tls ? 'handshake' : 'server'}`, async (context) => {
    const controller = new AbortController();
    const silent = answering(() => controller.abort());
    await assert.rejects(ask(context, silent, { tls, signal: controller.signal }), { name: 'AbortError' });
  });
