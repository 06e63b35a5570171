// Steps that the manual gives in prose. A node gets only those that the page names, so a test fails when one is left out.
import { PAGES } from '../support/page-blocks.ts';
import { follow } from './first-share.ts';

const OPTIONS = ['noauto', 'x-systemd.automount', 'x-systemd.idle-timeout'];
const UNIT_LINK = '(first-share.md#let-ctdb-wait-for-the-storage)';

const sectionOf = (page, title) => PAGES.get(page).split(`# ${title}\n`)[1].split('\n##')[0];

/** Runs the block for CTDB's unit, if the section links to it. */
export async function followUnitLink(node, page, title) {
  if (sectionOf(page, title).includes(UNIT_LINK)) await follow(node, 'share-unit');
}

/** "No automount", up to the reboot. */
export async function turnAutomountOff(node) {
  const text = sectionOf('storage.md', 'No automount');
  for (const [, command] of text.matchAll(/`(systemctl .+?)`/g)) await node.run(command);
  const named = OPTIONS.filter((option) => text.includes(`\`${option}\``));
  await node.run(`sed -Ei 's/,(${named.join('|')})[^, ]*//g' /etc/fstab`);
  await followUnitLink(node, 'storage.md', 'No automount');
}
