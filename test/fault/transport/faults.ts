// The faults of one endpoint. Each takes the bed and the endpoint's index, and resolves to the function that heals it.

/** Sets a property of the relay. */
const setting = (key, value) => (bed, index) => {
  const relay = bed.relays[index];
  const before = relay[key];
  relay[key] = value;
  return () => (relay[key] = before);
};

function refuse({ relays }, index) {
  relays[index].refuse();
  return () => relays[index].listen();
}

/** Dials that are pending at the end stay unanswered, as after a long outage, when TCP's next SYN is a minute away. */
async function drop(bed, index) {
  const { port } = bed.relays[index];
  const rule = `INPUT -p tcp --sport ${port} -j DROP`;
  await bed.iptables(`-A ${rule}`);
  return async () => {
    for (const { localPort, remotePort, isDialing } of bed.sockets())
      if (isDialing && remotePort === port) await bed.iptables(`-A ${rule} --dport ${localPort}`);
    await bed.iptables(`-D ${rule}`);
  };
}

/** As a machine that goes down: the port refuses, then packets vanish. */
async function reboot(bed, index) {
  const listen = refuse(bed, index);
  await bed.holdFor(700);
  const heal = await drop(bed, index);
  await listen();
  return heal;
}

function goAway({ relays }, index) {
  relays[index].goAway();
  return () => relays[index].goAway();
}

async function noLeader({ network, hosts, cluster }, index) {
  await network.cutBoth([hosts[index]], hosts);
  return async () => {
    await network.mendBoth([hosts[index]], hosts);
    await cluster.member(index).healthy();
  };
}

const stopping = (signal) => async (bed, index) => {
  const member = bed.cluster.member(index);
  await member.stop(signal);
  return () => {
    member.start();
    return member.healthy();
  };
};

function freeze({ cluster }, index) {
  const member = cluster.member(index);
  member.freeze();
  return () => {
    member.thaw();
    return member.healthy();
  };
}

/** These leave the member in the quorum. */
export const PATH_FAULTS = {
  refuse,
  drop,
  reboot,
  silent: setting('mode', 'silent'),
  reset: setting('mode', 'reset'),
  slow: setting('delayMs', 400),
};
export const TLS_FAULTS = {
  tlsAlert: setting('mode', 'alert'),
  damageRequest: setting('damageFrom', 'client'),
  damageResponse: setting('damageFrom', 'member'),
};
/** With TLS, only the member can send GOAWAY, at a `restart`. */
export const PLAIN_FAULTS = { goAway };
/** These take the member out of the quorum. */
export const MEMBER_FAULTS = { noLeader, freeze, restart: stopping('SIGTERM'), crash: stopping('SIGKILL') };

export const FAULTS = { ...PATH_FAULTS, ...TLS_FAULTS, ...PLAIN_FAULTS, ...MEMBER_FAULTS };
