import { waitFor } from '../support/wait.ts';

/**
 * Puts keys that start with `/fill` until etcd has raised the alarm NOSPACE. A put that fails does not show that: it can time
 * out on a busy machine, and etcd can raise the alarm after it has refused the put.
 */
export async function fillDatabase(cluster, options = {}) {
  let count = 0;
  let refusal = '';
  const isFull = async () => {
    const put = await cluster.tryEtcdctl(['put', `/fill${(count += 1)}`, 'x'.repeat(100_000)], options);
    if (put.status === 0) return false;
    refusal = put.stderr;
    return (await cluster.tryEtcdctl(['alarm', 'list'], options)).stdout.includes('NOSPACE');
  };
  await waitFor('the database is full', isFull, { withinMs: 120_000, everyMs: 0 }).catch((cause) => {
    throw new Error(`No alarm after ${count} puts; the last refusal: ${refusal}`, { cause });
  });
}
