// How `.ci/run --release` skips, voids and resumes, with steps of shell in a throw-away repository.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, globSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { shellWord } from '../../src/base/shell-word.ts';
import { Commit, RECORD } from '../release/commit.ts';
import { runSteps } from '../release/run-steps.ts';
import { isRunning, run as runProgram, spawnTied, temporaryDirectory } from '../support/processes.ts';
import { waitFor } from '../support/wait.ts';

/** A step that depends on the files whose names begin with its own, and notes that it has run. */
const step = (name, command = 'true', traits = {}) => ({
  name,
  command: `echo ${name} >>ran; ${command}`,
  lane: 'alone',
  needs: [],
  dependsOn: (path) => path.startsWith(name),
  ...traits,
});

async function makeCheckout() {
  const root = await temporaryDirectory('release');
  const shell = (script) => execFileSync('sh', ['-ec', script], { cwd: root });
  const commit = (script) =>
    shell(`${script}; git add -A; git -c user.name=test -c user.email=test@example.com commit -qm change`);
  const wordsOf = (name) => readFileSync(join(root, name), 'utf8').match(/\S+/g) ?? [];
  shell(`mkdir -p test/release; echo {} >${RECORD}`);
  commit("git init -q; printf '%s\\n' .cache ran pid >.gitignore; touch a b");
  /** Resolves to the result of each step, and to what has run. */
  const run = async (steps, { setups = {}, processors = 1, signal = new AbortController().signal } = {}) => {
    writeFileSync(join(root, 'ran'), '');
    const outcomes = await runSteps({
      commit: new Commit(root),
      steps,
      setups,
      processors,
      signal,
      say: () => undefined,
    });
    return [[...outcomes.values()].map(({ result }) => result).join(), wordsOf('ran').join()];
  };
  const pid = () =>
    waitFor('the step runs', () => existsSync(join(root, 'pid')) && wordsOf('pid').map(Number)[0]);
  return { root, shell, commit, run, pid };
}

// It leaves its parent, its session and its environment, as the nodes of the tests do.
const daemon = (first = '') => `(setsid env -i sh -c '${first} echo $$ >pid; exec sleep 1000' &)`;

void describe(
  'the verification of a release',
  { skip: process.getuid() !== 0 && 'needs root', concurrency: 3 },
  () => {
    test('skips a step that has passed, until one of its files or its command changes', async () => {
      const { commit, run } = await makeCheckout();
      const steps = [step('a'), step('b')];
      assert.deepEqual(await run(steps), ['passed,passed', 'a,b']);
      commit('touch other');
      assert.deepEqual(await run(steps), ['passed,passed', '']);
      for (const change of ['echo 1 >a', 'touch a2', 'chmod +x a', 'rm a']) {
        commit(change);
        assert.deepEqual(await run(steps), ['passed,passed', 'a'], change);
      }
      assert.deepEqual(await run([step('a'), step('b', ':')]), ['passed,passed', 'b']);
    });

    test('finds its passes in a clone of the commit that records them', async () => {
      const { root, shell, commit, run } = await makeCheckout();
      const steps = ['a', 'b'].map((name) => step(name, 'true', { dependsOn: () => true }));
      const verified = new Commit(root).id;
      assert.deepEqual(await run(steps), ['passed,passed', 'a,b']);
      commit('true');
      shell('git clone -q . clone');
      const clone = new Commit(join(root, 'clone'));
      for (const one of steps) assert.equal(clone.passOf(one)?.commit, verified);
    });

    test('keeps the logs of a failure when the step runs again', async () => {
      const { root, shell, run } = await makeCheckout();
      const steps = [step('a', 'tee "$STEP_DIR/node" <state; grep -q good state')];
      shell('printf bad >state');
      assert.deepEqual(await run(steps), ['FAILED', 'a']);
      shell('printf good >state');
      assert.deepEqual(await run(steps), ['passed', 'a']);
      const logs = globSync(join(root, '.cache/logs/a/*/*')).sort();
      assert.equal(logs.map((log) => readFileSync(log, 'utf8')).join(), 'bad,bad,good,good');
    });

    test('shows in its table how often a step has failed since its files last changed, also after a pass', async () => {
      const { root, shell, commit } = await makeCheckout();
      for (const name of ['main.ts', 'commit.ts', 'run-steps.ts', 'confine.sh'])
        cpSync(join(import.meta.dirname, '../release', name), join(root, 'test/release', name));
      writeFileSync(
        join(root, 'test/release/steps.ts'),
        `export const SETUPS = {};
        export const stepsOf = () => Object.entries({ a: 'cat state; grep -q good state', b: 'true' }).map(([name, command]) =>
          ({ name, command, lane: 'alone', needs: [], dependsOn: (path) => path === name }));`,
      );
      commit('echo state >>.gitignore; printf bad >state');
      /** The exit status, the result and the failures of each step, and what the logs below the table hold. */
      const tableOf = async (checkout, ...args) => {
        const main = join(checkout, 'test/release/main.ts');
        const { status, stdout } = await runProgram(process.execPath, [main, ...args]);
        const rows = stdout
          .matchAll(/^(\w) +(\w+) +(\d*) +\d+:\d\d/gm)
          .map((row) => row.slice(1).join(' ').trim());
        const logs = stdout.match(/(?<=^ +)\.cache.*/gm) ?? [];
        return [status, ...rows, ...logs.map((log) => readFileSync(join(root, log), 'utf8'))];
      };
      assert.deepEqual(await tableOf(root), [1, 'a FAILED 1', 'b passed', 'bad']);
      shell('printf worse >state');
      commit('touch other');
      assert.deepEqual(await tableOf(root), [1, 'a FAILED 2', 'b passed', 'bad', 'worse']);
      shell('printf good >state');
      const passed = [0, 'a passed 2', 'b passed', 'bad', 'worse'];
      assert.deepEqual(await tableOf(root), passed);
      assert.deepEqual(await tableOf(root, 'b'), [0, 'b passed', 'bad', 'worse']);

      // CONTRIBUTING.md has a step run afresh in this way.
      shell(`sed -i '/"a": {/,/}/{/"commit"/d}' ${RECORD}`);
      assert.deepEqual(await tableOf(root, '--list'), [1, 'b passed', 'bad', 'worse']);
      assert.deepEqual(await tableOf(root), passed);
      commit('echo clone >>.gitignore');
      shell('git clone -q . clone');
      assert.deepEqual(await tableOf(join(root, 'clone'), '--list'), passed);

      commit('echo 1 >a');
      assert.deepEqual(await tableOf(root), [0, 'a passed', 'b passed']);
    });

    test('records a failure at once, also of a step that skips tests or whose file is edited, and no interruption', async () => {
      const { root, run, pid } = await makeCheckout();
      const steps = [
        step('a', 'echo 1 >a; false'),
        step('b', 'echo "ℹ tests 0"'),
        step('c', 'echo $$ >pid; sleep 1000'),
      ];
      const failures = () => steps.map((one) => new Commit(root).failuresOf(one).length);
      const interruption = new AbortController();
      const running = run(steps, { signal: interruption.signal });
      await pid();
      const meanwhile = failures();
      interruption.abort();
      assert.deepEqual(await running, ['FAILED,FAILED,interrupted', 'a,b,c']);
      assert.deepEqual([meanwhile, failures()], Array(2).fill([1, 1, 0]));
    });

    test('runs six clusters at a time on four processors', async () => {
      const { run } = await makeCheckout();
      const awaitAll = `timeout 60 sh -c 'until [ $(wc -l <ran) = 6 ]; do sleep 0.1; done'`;
      const steps = [...'abcdef'].map((name) => step(name, awaitAll, { lane: 'clusters' }));
      assert.match((await run(steps, { processors: 4 }))[0], /^(passed,?){6}$/);
    });

    test('hands the mirror of a release of Debian to set-ups and steps', async (t) => {
      const { run } = await makeCheckout();
      process.env['DEBIAN_MIRROR_BO'] = 'file:///mirror';
      t.after(() => delete process.env['DEBIAN_MIRROR_BO']);
      const command = 'test "$DEBIAN_MIRROR_BO" = file:///mirror';
      assert.equal(
        (await run([step('a', command, { needs: ['x'] })], { setups: { x: command } }))[0],
        'passed',
      );
    });

    test('runs the steps of each lane, with the set-ups that they need, and no variable that narrows a suite', async () => {
      const { run } = await makeCheckout();
      const lanes = ['alone', 'computing', 'faults', 'clusters', 'installing'];
      const steps = lanes.map((lane) =>
        step(lane, 'test "$FAIL_ON_SKIP,$NODE_TEST_CONTEXT" = true,', { lane, needs: ['x'] }),
      );
      const options = { setups: { x: 'echo x >>ran', y: 'echo y >>ran' } };
      const [results, ran] = await run(steps, options);
      assert.match(results, /^(passed,?){5}$/);
      assert.equal(ran.replace('computing,', ''), 'x,alone,faults,clusters,installing');
      assert.deepEqual(await run(steps, options), [results, '']);
    });

    test('lets what computes give way to the processes of other sessions too', async () => {
      const { run } = await makeCheckout();
      const command = "chrt -p $$ | grep IDLE && ! grep -sv 'nice 19$' /proc/$$/autogroup";
      assert.deepEqual(await run([step('a', command, { lane: 'computing' })]), ['passed', 'a']);
    });

    test('does not count a step that fails, lacks its program or its set-up, or skips tests', async () => {
      const { root, run } = await makeCheckout();
      const testing = (name, code) => {
        writeFileSync(join(root, `.${name}.mjs`), `import { describe, test } from 'node:test'; ${code}`);
        return step(name, `${shellWord(process.execPath)} --test .${name}.mjs`);
      };
      const steps = [
        step('a', 'false'),
        step('b', 'no-such-program'),
        step('c', 'true', { needs: ['broken'] }),
        testing('d', "test('x', { skip: true });"),
        testing('e', "test('x'); describe('y', { skip: true });"),
        testing('f', "test('x', { todo: true });"),
        testing('g', "test('x');"),
      ];
      const results = 'FAILED,FAILED,not run,FAILED,FAILED,FAILED,passed';
      assert.deepEqual(await run(steps, { setups: { broken: 'false' } }), [results, 'a,b,d,e,f,g']);
      assert.deepEqual(await run(steps, { setups: { broken: 'false' } }), [results, 'a,b,d,e,f']);
    });

    test('does not count a step whose files differ from the commit, before it or after it', async () => {
      const { shell, run } = await makeCheckout();
      for (const change of ['echo 1 >a', 'touch a2', 'rm a']) {
        shell(change);
        assert.equal((await run([step('a'), step('b')]))[0], 'not run,passed', change);
        shell('git checkout -q .; rm -f a2');
      }
      const steps = [step('a', 'echo 1 >a')];
      assert.deepEqual(await run(steps), ['not run', 'a']);
      shell('git checkout -q .');
      assert.deepEqual(await run(steps), ['not run', 'a']);
    });

    test('leaves no process when it is interrupted, also none that ignores SIGTERM, and resumes', async () => {
      const { root, run, pid } = await makeCheckout();
      const wait = `test -e pid || { ${daemon('trap "" TERM;')}; sleep 1000; }`;
      const steps = [step('a'), step('b', wait), step('c')];
      const interruption = new AbortController();
      const running = run(steps, { signal: interruption.signal });
      const left = await pid();
      interruption.abort();
      assert.deepEqual(await running, ['passed,interrupted,not run', 'a,b']);
      assert.equal(isRunning(left), false);
      assert.deepEqual(await run(steps), ['passed,passed,passed', 'b,c']);
      rmSync(join(root, 'pid'));
      await run([step('d', `${daemon()}; until test -s pid; do sleep 0.05; done`)]);
      assert.equal(isRunning(await pid()), false);
    });

    test('leaves no process when it is killed', async () => {
      const { root, pid } = await makeCheckout();
      const script = `
      import { Commit } from '${new URL('../release/commit.ts', import.meta.url)}';
      import { runSteps } from '${new URL('../release/run-steps.ts', import.meta.url)}';
      const steps = [{ name: 'a', lane: 'alone', command: process.argv[1], dependsOn: () => false }];
      const { signal } = new AbortController();
      await runSteps({ commit: new Commit('${root}'), steps, setups: {}, signal, say: () => undefined });`;
      const runner = spawnTied(process.execPath, [
        '--input-type=module',
        '-e',
        script,
        `${daemon()}; sleep 1000`,
      ]);
      const left = await pid();
      runner.kill('SIGKILL');
      await waitFor('its processes have exited', () => !isRunning(left));
    });
  },
);
