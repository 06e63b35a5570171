import assert from 'node:assert/strict';
import { Random } from '../../sim/random.ts';
import { ETCD_RELEASES } from '../../support/etcd-programs.ts';
import { addLogins } from '../../support/live-cluster.ts';
import { Bed, QUICK } from './bed.ts';
import { FAULTS, MEMBER_FAULTS, PATH_FAULTS, PLAIN_FAULTS, TLS_FAULTS } from './faults.ts';

const STEPS = 8;
const ENDPOINTS = [0, 1, 2];
const ALONE_WITHIN_MS = 2_000;

/**
 * The set-up and the steps of a seed. In each step one endpoint, the carrier, works, at most after a brief `blip`. The
 * others have a fault each, and at most one of them is out of the quorum.
 */
export function generate(seed) {
  const random = new Random(seed);
  const setUp = {
    release: random.pick(ETCD_RELEASES),
    tls: random.chance(0.5),
    password: random.chance(0.3),
    dialTimeout: random.chance(0.3),
  };
  const ofPath = Object.keys({ ...PATH_FAULTS, ...(setUp.tls ? TLS_FAULTS : PLAIN_FAULTS) });
  const steps = Array.from({ length: STEPS }, () => {
    const [carrier, second, third] = random.shuffle([...ENDPOINTS]);
    const faults = [
      [second, random.pick(ofPath)],
      [third, random.pick(random.chance(0.3) ? Object.keys(MEMBER_FAULTS) : ofPath)],
    ];
    const blip = random.chance(0.4) ? random.pick(ofPath) : undefined;
    return { carrier, faults, blip, blipMs: random.integer(200, 1_000), holdMs: random.integer(0, 1_500) };
  });
  return { setUp, steps, aloneOrder: random.shuffle([...ENDPOINTS]) };
}

async function runStep(bed, { carrier, faults, blip, blipMs, holdMs }) {
  const heals = [];
  for (const [index, name] of faults) heals.push(await FAULTS[name](bed, index));
  await bed.renewed();
  if (blip !== undefined) {
    const heal = await FAULTS[blip](bed, carrier);
    await bed.holdFor(blipMs);
    await heal();
    await bed.renewed();
  }
  await bed.holdFor(holdMs);
  for (const heal of heals) await heal();
}

/** Rejects when a property is violated. `note` gets what is done, and then the end of the holder's log. */
export async function runSequence({ setUp, steps, aloneOrder }, note) {
  await using bed = await Bed.make(setUp);
  if (setUp.password) await addLogins(bed.cluster);
  const holder = await bed.hold({
    ...QUICK,
    ...(setUp.password && { username: 'samba', password: 'sambapw' }),
    ...(setUp.dialTimeout && { dial_timeout: 0.5 }),
  });
  bed.defer(() =>
    holder.stderr
      .trim()
      .split('\n')
      .slice(-15)
      .forEach((line) => note(`helper: ${line}`)),
  );
  await bed.renewed();
  for (const step of steps) {
    note(JSON.stringify(step));
    await runStep(bed, step);
  }
  note('all healed');
  // As at the start: one for each endpoint, unless another one has outrun it.
  const assertSockets = () => {
    const ports = bed.sockets().map(({ remotePort }) => remotePort);
    assert.equal(ports.length, new Set(ports).size, `sockets to the ports ${ports.join()}`);
  };
  await bed.renewed();
  assertSockets();
  for (const alone of aloneOrder) {
    note(`endpoint ${alone} alone`);
    const heals = ENDPOINTS.filter((index) => index !== alone).map((index) => FAULTS.refuse(bed, index));
    await bed.renewed(ALONE_WITHIN_MS + QUICK.refresh * 1_000); // until the second renewal
    for (const heal of heals) await heal();
  }
  const dials = await bed.dialsIn(1_000);
  assert.ok(dials <= ENDPOINTS.length, `${dials} dials in a second without a fault`);
  assertSockets();
  assert.equal((await holder.release()).status, 0);
}
