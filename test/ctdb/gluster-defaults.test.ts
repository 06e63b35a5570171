// With `vfs objects = glusterfs` on a dispersed volume, only the session knows a file's new size, and a stop has to let it
// write that back. GLUSTER_SCENES=all plays each fault with each release, also with three replicas, which have no such cache.
import { DISPERSED, onGluster, playOnOther, serveVolume, WITHOUT_MOUNT } from './support/gluster.ts';
import { stopped } from './support/scripts.ts';
import { stage } from './support/stage.ts';

const IS_ALL = process.env['GLUSTER_SCENES'] === 'all';
const DROP_CTDB = '--protocol tcp --match multiport --ports 4379 --jump DROP'.split(' ');

const FAULTS = Object.entries({
  'a follower is stopped': (trial) => stopped(trial, trial.other),
  "a follower loses CTDB's port": ({ ctdb, network, other }) => ({
    lost: [other],
    fault: () =>
      Promise.all([
        network.deafen(other, ctdb.others(other), DROP_CTDB),
        ...ctdb.others(other).map((node) => network.deafen(node, [other], DROP_CTDB)),
      ]),
  }),
  "a follower's ctdbd hangs": (trial) => ({
    lost: [trial.other],
    fault: () => trial.hang(trial.other.ctdbd()),
  }),
});

for (const [version, release, faults] of [
  // One fault shows that the fence knows this release's threads.
  [10, 'bookworm', IS_ALL ? FAULTS : FAULTS.slice(0, 1)],
  [11, 'trixie', FAULTS],
])
  stage(`with the defaults of GlusterFS ${version}, no record is lost`, onGluster(release), (scene) => {
    for (const layout of IS_ALL ? [DISPERSED, 'replica 3'] : [DISPERSED])
      for (const [name, scriptOf] of faults)
        scene(`GlusterFS ${version}, ${layout}: ${name}`, async (trial, play) => {
          await serveVolume(trial.ctdb, { layout, settings: [], share: WITHOUT_MOUNT });
          await playOnOther(trial, play, scriptOf(trial));
        });
  });
