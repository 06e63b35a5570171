import { EtcdError } from '../../src/base/errors.ts';
import { needsNewConnection } from '../../src/cluster/member-failures.ts';

let lastId = 0;

/** Each call has a thread of its own in the member. */
let lastCall = 0;

/** One member as one process of the helper reaches it: src/cluster/member.ts over the simulated network. */
export class SimMember {
  endpoint;
  #process;
  #route;
  #link;
  #traffic;
  #author;
  #connection;

  constructor(owner, route, link, traffic) {
    this.endpoint = `etcd${link.node.id}:2379`;
    this.#process = owner;
    this.#route = route;
    this.#link = link;
    this.#traffic = traffic;
    this.#author = { kind: 'contender', pid: owner.pid, name: owner.label };
  }

  grant(leaseId, ttlMs, call) {
    return this.#call('grant', leaseId, call, (reply, server) => {
      server.grant(leaseId, Math.ceil(ttlMs / 1000), this.#author, reply);
    });
  }

  revoke(leaseId, call) {
    return this.#call('revoke', leaseId, call, (reply, server) => {
      server.revoke(leaseId, this.#author, reply);
    });
  }

  keepAlive(leaseId, call) {
    return this.#call('keepAlive', leaseId, call, (reply, server) => {
      if (this.#route.proxy === undefined) server.keepAlive(leaseId, reply);
      else this.#route.proxy.keepAlive(leaseId, reply);
    });
  }

  timeToLive(leaseId, call) {
    return this.#call('timeToLive', leaseId, call, (reply, server) => {
      server.timeToLive(leaseId, reply);
    });
  }

  confirmKey(key, createRevision, call) {
    return this.#call('confirmKey', undefined, call, (reply, server) => {
      server.confirm({ kind: 'confirm', key, createRevision }, reply);
    });
  }

  readKey(key, call) {
    return this.#read('readKey', (keys) => keys.find((each) => each.key === key), call);
  }

  readOldest(directory, call) {
    return this.#read('readOldest', (keys) => keys.find((each) => each.key.startsWith(directory)), call);
  }

  putIfEmpty(directory, key, value, leaseId, call) {
    return this.#call('lock', leaseId, call, (reply, server) => {
      server.putIfEmpty({ kind: 'lock', directory, key, value, leaseId, author: this.#author }, reply);
    });
  }

  deleteKey(key, createRevision, call) {
    return this.#call('deleteKey', undefined, call, (reply, server) => {
      server.deleteKey({ kind: 'deleteOwn', key, createRevision, author: this.#author }, reply);
    });
  }

  watch(key, fromRevision, handlers) {
    const connection = this.#current();
    const { server } = connection;
    const { node } = server;
    let isOver = false;
    let lastMs = 0;
    const end = (message) => {
      if (isOver) return;
      isOver = true;
      connection.ends.delete(end);
      handlers.onEnd(message);
    };
    connection.ends.add(end);
    const tell = (happen) => {
      const arrive = () => {
        this.#process.deliver(() => {
          if (!isOver) happen();
        });
      };
      const arrivesAtMs = this.#link.send('from', connection, arrive, lastMs);
      // What met a cut arrives once that is mended, in its own time.
      if (arrivesAtMs < Infinity) lastMs = arrivesAtMs;
    };
    const open = () => {
      const arrivesAtMs = this.#link.send('to', connection.stands ? connection : undefined, () => {
        if (!node.up || !node.serves) this.#lose(connection, 'connection refused');
        node.run(() => {
          if (isOver) return;
          server.watch({
            key,
            fromRevision: Number(fromRevision),
            onEvent: (kind, value) => {
              if (isOver) return;
              tell(() => {
                if (kind === 'delete') handlers.onDelete();
                else handlers.onPut(value);
              });
            },
            onEnd: (reason) => {
              tell(() => {
                end(reason);
              });
            },
          });
        });
      });
      // A handshake that was lost is tried again, and what waits for it goes with it.
      if (arrivesAtMs === Infinity && !connection.stands) connection.waiting.push(open);
    };
    this.#process.act(open);
    return () => {
      isOver = true;
      connection.ends.delete(end);
    };
  }

  listMembers(call) {
    return this.#call('listMembers', undefined, call, (reply, server) => {
      if (this.#route.proxy === undefined) server.listMembers(reply);
      else this.#route.proxy.listMembers(reply);
    });
  }

  connect() {
    this.#current();
  }

  close() {
    if (this.#connection !== undefined) this.#end(this.#connection, 'closed');
  }

  #read(what, select, call) {
    return this.#call(what, undefined, call, (reply, server) => {
      server.read(select, reply);
    });
  }

  #call(what, leaseId, { signal }, serve) {
    const { promise, resolve, reject } = Promise.withResolvers();
    const fail = (kind, message) => {
      reject(new EtcdError(kind, this.endpoint, message));
    };
    if (signal.aborted) {
      fail('timeout', 'no longer wanted');
      return promise;
    }
    const connection = this.#current();
    let isOpen = true;
    const close = () => {
      isOpen = false;
      connection.ends.delete(end);
      signal.removeEventListener('abort', onAbort);
    };
    const end = (message) => {
      close();
      fail('unavailable', message);
    };
    const onAbort = () => {
      close();
      fail('timeout', 'no answer in time');
      if (signal.reason === 'timeout' || signal.reason === 'outrun')
        this.#end(connection, 'an earlier call got no answer');
    };
    signal.addEventListener('abort', onAbort);
    connection.ends.add(end);

    const back = (isChange, happen) => {
      if (isChange && this.#link.losesAnswers && this.#process.machine.random.chance(0.7)) return;
      this.#link.send('from', connection, () => {
        this.#process.deliver(() => {
          if (!isOpen) return;
          if (!connection.stands) {
            connection.stands = true;
            for (const send of connection.waiting.splice(0)) send();
          }
          close();
          happen();
        });
      });
    };
    const isChange = what === 'grant' || what === 'lock' || what === 'revoke';
    this.#process.act(() => {
      this.#traffic.onSend(this.#process, `${what} to ${this.endpoint}`, leaseId);
      const server = this.#route.forCall(connection.server);
      const arrive = () => {
        const { node } = server;
        if (!node.up || !node.serves) {
          this.#lose(connection, 'connection refused');
          return;
        }
        node.run(
          () => {
            serve(
              {
                answer: (answer) => {
                  back(isChange, () => {
                    if (what === 'grant' && leaseId !== undefined) this.#traffic.onGranted(leaseId);
                    resolve({ ...answer, connection: connection.id });
                  });
                },
                refuse: ({ kind, message }) => {
                  back(false, () => {
                    if (kind === 'leaseExists' && leaseId !== undefined) this.#traffic.onGranted(leaseId);
                    fail(kind, message);
                    if (needsNewConnection(kind)) this.#end(connection, message);
                  });
                },
              },
              server,
            );
          },
          `call ${(lastCall += 1)}`,
        );
      };
      // The first message on a connection follows a handshake.
      const ready = () => {
        this.#link.send('to', connection.stands ? connection : undefined, arrive);
      };
      if (connection.stands) ready();
      else this.#link.send('to', undefined, ready);
    });
    return promise;
  }

  #current() {
    const present = this.#connection;
    if (present?.stands === true && this.#route.hasConnectionEnded())
      this.#end(present, 'the connection was reset');
    if (present?.alive === true) {
      if (present.life === present.server.node.life) return present;
      // The member was restarted; its kernel answers the next message with a reset.
      if (present.stands) {
        this.#lose(present, 'the connection was reset');
        return present;
      }
    }
    const server = this.#route.forConnection();
    const connection = {
      server,
      id: (lastId += 1),
      alive: true,
      stands: false,
      waiting: [],
      life: server.node.life,
      ends: new Set(),
    };
    this.#connection = connection;
    return connection;
  }

  /** The connection breaks; the process hears of it if the way back is open. */
  #lose(connection, message) {
    this.#link.send('from', undefined, () => {
      this.#process.deliver(() => {
        this.#end(connection, message);
      });
    });
  }

  #end(connection, message) {
    if (!connection.alive) return;
    connection.alive = false;
    const ends = [...connection.ends];
    connection.ends.clear();
    if (ends.length === 0) return;
    this.#process.machine.timeline.after(0, () => {
      this.#process.deliver(() => {
        for (const end of ends) end(message);
      });
    });
  }

  /** A member's process ended: its kernel resets what stood. */
  onCrash(node) {
    const connection = this.#connection;
    if (connection?.server.node === node && connection.alive && connection.ends.size > 0)
      this.#lose(connection, 'the connection was reset');
  }
}
