/**
 * Shell words that run the command after them in a sandbox with the wall clock ahead, such as by '2 hours'. faketime names
 * its files in /dev/shm by pid and fails if they exist. All sandboxes have the same pids, so it gets a /dev/shm of its own.
 */
export const clockAhead = (offset) =>
  `unshare --mount sh -ec 'mount -t tmpfs tmpfs /dev/shm; exec "$@"' sh faketime --exclude-monotonic '${offset}'`;
