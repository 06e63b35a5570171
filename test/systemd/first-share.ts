import assert from 'node:assert/strict';
import { built, DEB } from '../package/built.ts';
import { pageBlock, PAGES } from '../support/page-blocks.ts';
import { runChecked } from '../support/processes.ts';
import { ip, Machine } from './machine.ts';
import { exchangeKeys, typeIn } from './site.ts';

const PORTS = [...PAGES.get('first-share.md').matchAll(/^\| ([\d, ]+) \|.*\| the (nodes|clients) \|$/gm)];
const INTERFACES = { nodes: 'eth0', clients: 'eth1' };

export const PASSWORD = 'a-long-random-text';
export const PUBLIC_ADDRESSES = String.raw`ip -4 address show eth1 | grep -o '192\.0\.2\.10.'`;

export const follow = (machine, block, answers) => typeIn(machine, pageBlock(`sh ${block}`), answers);
export const smbclient = (address) => `smbclient //${address}/files -U alice%${PASSWORD}`;
export const publicAddressOf = async (node) => (await node.until(PUBLIC_ADDRESSES)).split('\n')[0];

const iptables = ({ name }, words) => ip(`netns exec ${name} iptables --wait ${words}`);

async function plugIntoClientNetwork({ name }, address) {
  await ip(`link add ${name}-lan up master lan type veth peer name eth1 netns ${name}`);
  await ip(`-n ${name} address add ${address}/24 dev eth1`);
  await ip(`-n ${name} link set eth1 up`);
}

async function openOnlyPortsOfPage(node, storagePorts) {
  const rule = (from, ports) =>
    `--in-interface ${INTERFACES[from]} --protocol tcp --match multiport --dports ${ports.replaceAll(' ', '')}`;
  const rules = [
    '--in-interface lo',
    '--match conntrack --ctstate ESTABLISHED,RELATED',
    ...PORTS.map(([, ports, from]) => rule(from, ports)),
    ...storagePorts.map((ports) => rule('nodes', ports)),
  ];
  for (const one of rules) await iptables(node, `--append INPUT ${one} --jump ACCEPT`);
  await iptables(node, '--policy INPUT DROP');
}

/** The three nodes and the client of docs/first-share.md, behind firewalls that open only the ports of its table. */
export class FirstShare {
  #machines = [];

  /**
   * Bare machines. The caller gives the nodes their /srv/files.
   * @param storagePorts also open between the nodes, as iptables takes them
   */
  async boot(release, storagePorts = []) {
    await ip('link add lan up type bridge');
    // So that a mount below a machine's root appears in the running machine.
    await runChecked('mount', ['--make-shared', '/run']);
    const add = async (name, number) => {
      const machine = await Machine.create(release, name, `10.0.0.${number}`);
      this.#machines.push(machine);
      await plugIntoClientNetwork(machine, `192.0.2.${number}`);
      return machine;
    };
    [this.client, ...this.nodes] = await Promise.all([
      add('client', 50),
      ...[1, 2, 3].map((number) => add(`fs${number}`, number)),
    ]);
    await this.client.setAddress('delete');
    for (const node of this.nodes) {
      await openOnlyPortsOfPage(node, storagePorts);
      node.receive(process.env.DEB ?? built(DEB));
    }
    return this;
  }

  /** Steps 1 to 6, after which the client has written hello.txt. */
  async followPage() {
    const { client, nodes } = this;
    await Promise.all([
      client.run('apt-get install --yes --no-install-recommends smbclient'),
      ...nodes.map((node) => follow(node, 'share-install')),
    ]);
    for (const node of nodes) await follow(node, 'share-unit');
    await exchangeKeys(nodes);
    const workplace = nodes[1];
    await follow(workplace, 'share-join');
    await workplace.run('rm -r cluster-keys');
    await follow(workplace, 'share-directory');
    await follow(workplace, 'share-samba');
    await follow(workplace, 'share-start');
    await follow(workplace, 'share-user', [PASSWORD, PASSWORD]);
    await follow(client, 'share-client', [PASSWORD]);
  }

  /** Every node can tell that the cluster is well. */
  async untilWell() {
    for (const node of this.nodes) await node.until(`export HOME=/root\n${pageBlock('sh well')}`);
  }

  /** The client reads hello.txt through every node, at a public address that the node has. */
  async assertAllServe() {
    for (const node of this.nodes) {
      const address = await publicAddressOf(node);
      assert.match(await this.client.run(`${smbclient(address)} -c 'get hello.txt -'`), /^hello$/m);
    }
  }

  async destroy() {
    for (const machine of this.#machines) {
      await ip(`link delete ${machine.name}-lan`);
      await machine.destroy();
    }
    await ip('link delete lan');
  }
}
