// `join` tells a peer whose etcd is stalled from one behind a closed port.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { makeSite } from '../support/join-network.ts';
import { RESTART, UNIT } from '../support/joined-node.ts';
import { lacks } from '../support/namespaces.ts';

/** The peers for which `join` warns with this advice. */
const peersWith = (advice, said) =>
  said
    .split('\n')
    .filter((line) => line.startsWith('Warning: ') && advice.test(line))
    .flatMap((line) => line.match(/10\.0\.0\.\d/g));
const [STALLED, CLOSED] = [/does not answer.*\[join-peers]/, /open port 2380/];

test(
  'a frozen peer is not taken for a closed port, and delays a restart',
  { skip: lacks('sandbox') },
  async () => {
    using site = await makeSite();
    await site.init('fs1=10.0.0.1', 'fs2=10.0.0.2', 'fs3=10.0.0.3');
    const nodes = [];
    for (const n of [1, 2, 3]) nodes.push(await site.addNode(`fs${n}`, `10.0.0.${n}`));
    for (const node of nodes) await node.run(node.join);
    for (const node of nodes) await node.untilServing();
    const [fs1, fs2, fs3] = nodes;
    const join = () => fs1.run(`${fs1.join} 2>&1`);

    await fs2.run('kill -STOP $(cat /run/ctdb-etcd.pid)');
    // A changed unit makes a restart due, before which `join` looks at the peers once more.
    await fs1.run(`echo >>${UNIT}`);
    const frozen = await join();
    assert.deepEqual([peersWith(STALLED, frozen), peersWith(CLOSED, frozen)], [['10.0.0.2'], []], frozen);
    assert.doesNotMatch(frozen, RESTART);

    await fs3.run('iptables -A INPUT -p tcp --syn --dport 2380 -j DROP');
    const both = await join();
    assert.deepEqual(peersWith(STALLED, both), ['10.0.0.2'], both);
    assert.deepEqual(peersWith(CLOSED, both), ['10.0.0.3', '10.0.0.3'], both);

    await fs2.run('kill -CONT $(cat /run/ctdb-etcd.pid)');
    await fs3.run('iptables -F');
    assert.match(await join(), RESTART);
  },
);
