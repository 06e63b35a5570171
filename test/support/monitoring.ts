import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { spawn, spawnSync } from 'node:child_process';
import { runChecked } from './processes.ts';

const CHECKOUT = fileURLToPath(new URL('../..', import.meta.url));
const UNPACKED = join(CHECKOUT, '.cache/prometheus/usr');

/** The alerts that the packages bring. */
export const ALERTS = join(CHECKOUT, 'packaging/monitoring/ctdb-etcd-lock.rules.yml');

const PYTHON_ENV = { ...process.env, PYTHONPATH: join(UNPACKED, 'lib/python3/dist-packages') };

/** A program of Prometheus: the one that test/setup.sh has unpacked, else the one in PATH. */
export function prometheusProgram(name) {
  const unpacked = join(UNPACKED, 'bin', name);
  return existsSync(unpacked) ? unpacked : name;
}

const isComplete = [
  [prometheusProgram('promtool'), '--version'],
  [prometheusProgram('prometheus-node-exporter'), '--version'],
  ['python3', '-c', 'import prometheus_client'],
].every(([program, ...args]) => spawnSync(program, args, { env: PYTHON_ENV }).status === 0);

/** Options of a test that list it as not run where a reader of the metrics is missing. */
export const NEEDS_PROMETHEUS = {
  skip: !isComplete && "needs promtool, prometheus-node-exporter and Python's prometheus_client",
};

/** Runs `promtool ARGS` with `input` as its standard input. */
export async function promtool(args, input = '') {
  const child = spawn(prometheusProgram('promtool'), [...args], { stdio: ['pipe', 'pipe', 'pipe'] });
  const said = { stdout: '', stderr: '' };
  child.stdout.setEncoding('utf8').on('data', (text) => (said.stdout += text));
  child.stderr.setEncoding('utf8').on('data', (text) => (said.stderr += text));
  const closed = new Promise((resolve) => child.once('close', resolve));
  child.stdin.end(input);
  return { status: await closed, signal: null, ...said };
}

const READER = `
import json, sys
from prometheus_client.openmetrics.parser import text_string_to_metric_families
families = text_string_to_metric_families(sys.stdin.read())
json.dump([[f.name, f.type, f.unit, [[s.name, s.labels, s.value] for s in f.samples]] for f in families], sys.stdout)
`;

/** Reads a text of OpenMetrics by the rules of its reference reader; rejects when the text breaks one. */
export async function readOpenMetrics(text) {
  const json = await runChecked(
    'python3',
    ['-c', `import io, sys\nsys.stdin = io.StringIO(sys.argv[1])\n${READER}`, text],
    { env: PYTHON_ENV },
  );
  const families = JSON.parse(json);
  return new Map(
    families.map(([name, type, unit, samples]) => [
      name,
      { type, unit, samples: samples.map(([, labels, value]) => ({ labels, value })) },
    ]),
  );
}
