// The build puts this before all else. A helper that CTDB has started, and the fence, take nice -20: they have deadlines also
// on a busy node. There the start runs many times slower until this line, and loading the program is most of a start.
//
// What they start inherits it, and needs it. The watchdog has a deadline of its own, and an answer or a stop waits for each
// other program, such as testparm and ip. Those run under a timeout.
'use strict';
try {
  const { readdirSync, readFileSync } = require('node:fs');
  // As `findCaller` in src/ctdb/caller.ts: not `process.ppid`, because /proc can belong to another pid namespace.
  const [, pid, parentPid] = /^(\d+) \(.*\) \S (\d+)/s.exec(readFileSync('/proc/self/stat', 'latin1'));
  const isOfCtdb = () => /^(ctdbd|ctdb_recoverd)\n/.test(readFileSync(`/proc/${parentPid}/comm`, 'latin1'));
  if (process.argv[2] === '--fence' || isOfCtdb()) {
    const { constants, setPriority } = require('node:os');
    setPriority(constants.priority.PRIORITY_HIGHEST);
    // Each thread has its own. The numbers in the /proc of another namespace would mean other processes.
    if (Number(pid) === process.pid)
      for (const thread of readdirSync('/proc/self/task'))
        setPriority(Number(thread), constants.priority.PRIORITY_HIGHEST);
  }
} catch {
  // Ignored: a container may lack CAP_SYS_NICE, and only a busy node needs it.
}
