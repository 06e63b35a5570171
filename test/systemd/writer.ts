import assert from 'node:assert/strict';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { waitFor } from '../support/wait.ts';
import { WAIT_MS } from './machine.ts';
import { PUBLIC_ADDRESS } from './site.ts';

// Writes numbered records until /root/stop exists, and notes when each was acknowledged. No number is tried twice: smbd can
// carry out an abandoned attempt after the recovery, and would then truncate the file of the next one.
const scriptOf = (smbclient) => `for ((n = 1; ; n++)); do
  [ ! -e /root/stop ] || exit 0
  echo $n >/root/record
  timeout 10 ${smbclient} -c "put /root/record $n" || { sleep 0.2; continue; }
  echo $n $(date +%s%3N) >>/root/acknowledged
  sleep 0.5
done`;

/** A client on the administrator's machine, which writes through the public address. */
export class Writer {
  #site;

  static async start(site, smbclient = `smbclient //${PUBLIC_ADDRESS}/files -U alice%secret`) {
    const writer = new Writer();
    writer.#site = site;
    writeFileSync(join(site.admin.root, 'root/writer'), scriptOf(smbclient));
    await site.admin.run('systemd-run --unit writer bash /root/writer');
    return writer;
  }

  /** The number and the time of each record. */
  #acknowledged() {
    const path = join(this.#site.admin.root, 'root/acknowledged');
    const lines = existsSync(path) ? (readFileSync(path, 'utf8').match(/^\d+ \d+\n/gm) ?? []) : [];
    return lines.map((line) => line.split(' ').map(Number));
  }

  /** Waits for one more record, and resolves to its index. */
  async #next() {
    const count = this.#acknowledged().length;
    await waitFor('the client writes', () => this.#acknowledged().length > count, {
      withinMs: WAIT_MS,
      everyMs: 200,
    });
    return count;
  }

  /** Runs `action` between two records, and tells of the client's longest pause. */
  async during(t, action) {
    const first = await this.#next();
    await action();
    await this.#next();
    const times = this.#acknowledged()
      .slice(first)
      .map(([, atMs]) => atMs);
    const pauseMs = Math.max(...times.slice(1).map((atMs, index) => atMs - times[index]));
    t.diagnostic(`${times.length} records, at most ${(pauseMs / 1_000).toFixed(1)} s apart`);
  }

  /** Ends the client, and fails unless the storage has each record that was acknowledged. */
  async finish(t) {
    await this.#site.admin.until('touch stop; ! systemctl is-active writer');
    for (const [number] of this.#acknowledged())
      assert.equal(readFileSync(join(this.#site.storage, String(number)), 'utf8'), `${number}\n`);
    t.diagnostic(`${this.#acknowledged().length} records`);
  }
}
