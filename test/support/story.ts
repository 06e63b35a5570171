const WORDS = { '0': 'LOCK', '1': 'CONTENTION', '2': 'TIMEOUT' };

/**
 * Tells what CTDB sees of attempts at one lock, in the words of samba's own test of mutex helpers
 * (ctdb/tests/src/cluster_mutex_test.c), and as it does: a helper that was let go is waited for.
 */
export class Story {
  transcript = [];
  #bench;

  constructor(bench) {
    this.#bench = bench;
  }

  /** `do_lock_take`: starts a helper and does not wait. */
  async take(started = this.#bench.run()) {
    const { transcript } = this;
    const helper = await started;
    let state = 'asking';
    return {
      helper,

      /** `do_lock_wait_done` and `do_lock_check`: tells the answer, and NOLOCK when there is no lock. */
      answered: async () => {
        if (state === 'asking') {
          const byte = await helper.answer();
          transcript.push(WORDS[byte] ?? 'ERROR');
          state = byte === '0' ? 'held' : 'noLock';
          if (byte !== '0') await helper.exited();
        }
        if (state === 'noLock') transcript.push('NOLOCK');
      },

      /** `do_unlock`: CANCEL while still asking, UNLOCK after that. */
      unlock: async () => {
        transcript.push(state === 'asking' ? 'CANCEL' : 'UNLOCK');
        if (state === 'asking') state = 'noLock';
        await helper.release();
      },

      /** Waits for the end of file that tells CTDB that the lock is lost, and tells what the log says about it. */
      lost: async () => {
        await helper.endOfFile();
        await helper.exited();
        transcript.push(...helper.stderrLines, 'LOST');
      },
    };
  }

  /** `do_lock`: starts a helper and waits for its answer. */
  async lock() {
    const attempt = await this.take(this.#bench.ask());
    await attempt.answered();
    return attempt;
  }
}
