// What docs/storage.md asks of GlusterFS is enough, and each part of it is needed.
import assert from 'node:assert/strict';
import { pageBlock } from '../support/page-blocks.ts';
import {
  DISPERSED,
  onGluster,
  playOnOther,
  powerOff,
  serveVolume,
  settingsOf,
  untilMountFails,
  WITHOUT_MOUNT,
} from './support/gluster.ts';
import { followerIsCutOff } from './support/scripts.ts';
import { stage } from './support/stage.ts';
import { seconds, Trial } from './support/trial.ts';

const CACHES = {
  'with the volume mounted': {
    setting: 'performance.write-behind',
    // smbd looks at the share's root before each write, which blocks in a cut once the kernel's attributes have expired.
    // With the default of 1 s, it is chance whether any write is acknowledged after the cut.
    volumeOf: ({ other }) => ({
      editMount: (line, node) => (node === other ? line.replace('defaults', 'attribute-timeout=600') : line),
    }),
  },
  'with vfs_glusterfs on a dispersed volume': {
    setting: 'disperse.eager-lock',
    volumeOf: () => ({ layout: DISPERSED, share: WITHOUT_MOUNT }),
  },
};

const losesStorage = (trial) => ({
  ...followerIsCutOff(
    trial,
    'nodes',
    'etcd',
    ...trial.ctdb.storage.servers.filter((one) => !trial.ctdb.nodes.includes(one)),
  ),
  // After a shorter cut, Gluster's client would still write its cache back.
  lasts: async () => {
    await trial.untilTakenOver([trial.other]);
    await untilMountFails(trial.other);
    const hasEnded = ({ witness }) =>
      witness.address !== trial.other.address || witness.endedMs !== undefined;
    await trial.witnesses.until("the follower's sessions end", hasEnded, 90_000);
  },
});

const keepsRecords =
  ({ volumeOf }) =>
  async (trial, play) => {
    await serveVolume(trial.ctdb, { ...volumeOf(trial), settings: settingsOf('fast') });
    await playOnOther(trial, play, losesStorage(trial));
  };

const MISTAKES = {
  'each node mounts from its own address': {
    editMount: (line, { address }) => line.replace('localhost', address),
  },
  "the share's own vfs objects lack fileid": { share: ['vfs objects = acl_xattr'] },
};

/** Runs the guide's first proof, and resolves to the errors that the client prints. Its user is a guest here. */
async function proveOpenFile({ clientMachine, publicAddresses: [address] }) {
  const proof = pageBlock('sh proof-open-file')
    .replaceAll('192.0.2.', address.replace(/\d+$/, ''))
    .replaceAll('/files', '/data');
  const script = `echo secret | { ${proof} } 2>&1`;
  const { stdout } = await clientMachine.run('bash', ['-c', script], 120_000);
  assert.match(stdout, /putting file .*lock-proof/);
  return stdout.match(/NT_STATUS_\w+/g) ?? [];
}

stage('on GlusterFS', { ...onGluster('bookworm'), profile: 'fast' }, (scene) => {
  scene("the guide's proof of an open file passes", async ({ ctdb }) => {
    await serveVolume(ctdb);
    assert.deepEqual(await proveOpenFile(ctdb), Array(2).fill('NT_STATUS_SHARING_VIOLATION'));
  });

  for (const [name, volume] of Object.entries(MISTAKES))
    scene(`the proof fails if ${name}`, async ({ ctdb }) => {
      await serveVolume(ctdb, volume);
      // The second node has deleted the open file, so the third finds none.
      assert.deepEqual(await proveOpenFile(ctdb), ['NT_STATUS_NO_SUCH_FILE']);
    });

  for (const [name, cache] of Object.entries(CACHES))
    scene(`no record is lost when a follower loses the nodes and their bricks, ${name}`, keepsRecords(cache));
});

// With a brick on the node that is cut off, its cached writes often survive. Here the loss is certain.
stage(
  'with all bricks on another machine',
  { ...onGluster('bookworm', { isApart: true }), profile: 'fast' },
  (scene) => {
    for (const [name, cache] of Object.entries(CACHES)) {
      const when = `when a follower loses nodes and storage, ${name}`;

      scene(`no record is lost ${when}`, keepsRecords(cache));

      scene(`records are lost with the default of ${cache.setting} ${when}`, async (trial, play) => {
        await serveVolume(trial.ctdb, {
          ...cache.volumeOf(trial),
          settings: settingsOf('fast', cache.setting),
        });
        // A rival would wait for the lost node's eager locks as long as a client waits at all.
        const outcomes = await playOnOther(trial, play, {
          ...losesStorage(trial),
          hasRivals: false,
          tolerated: ['records lost'],
        });
        assert.ok(outcomes.some(({ lost }) => lost > 0));
      });
    }
  },
);

const longestPauseMs = ({ records }) =>
  Math.max(...records.slice(1).map(({ atMs }, nth) => atMs - records[nth].atMs));

// The pauses of docs/reference/pauses.md. TRIALS says how often each is measured.
for (const profile of ['default', 'fast'])
  stage(`on GlusterFS 11, ${profile} profile`, { ...onGluster('trixie'), profile }, (scene) =>
    scene(
      `a power loss costs no record, and no session on another node: ${profile} profile`,
      async (first, _, test) => {
        const { ctdb, etcd } = first;
        await serveVolume(ctdb, { settings: settingsOf(profile) });
        for (let left = Number(process.env['TRIALS'] ?? 1); left > 0; left -= 1) {
          const trial = await Trial.begin({ ctdb, etcd });
          const { other } = trial;
          const { faults, outcomes, fromMs } = await trial.play({
            lost: [other],
            fault: () => powerOff(trial, other),
          });
          const { true: hit, false: spared } = Object.groupBy(
            outcomes,
            ({ witness }) => witness.node === other,
          );
          const pauseMs = Math.max(...spared.map(({ witness }) => longestPauseMs(witness)));
          const blockedMs = Math.max(...hit.map(({ rival }) => rival.records[0]?.atMs - fromMs));
          test.diagnostic(
            `the other nodes' clients wait ${seconds(pauseMs)}; its files are written again after ${seconds(blockedMs)}`,
          );
          assert.deepEqual(faults, []);
        }
      },
    ),
  );
