/** The part of the port that a helper needs: ctdbd's state, and the broadcasts and controls of an election. */
import { Connection } from './connection.ts';
import type { DaemonListener, DaemonState, ElectionPort } from './control-port.ts';
import { destinationOf, SRVID, THIS_NODE, UNKNOWN_PNN, words } from './packet.ts';
import { noteOf, wordOf } from './replies.ts';
import { StateReader } from './state-reader.ts';

const RECOVERY_ACTIVE = 1;

export class ElectionClient implements ElectionPort {
  protected readonly connection: Connection;
  protected readonly reader: StateReader;

  /** @param onEnd as for `Connection` */
  constructor(path: string, onEnd: (error?: unknown) => void) {
    this.connection = new Connection(path, onEnd);
    this.reader = new StateReader(this.connection);
  }

  close(): void {
    this.connection.close();
  }

  listen(listener: DaemonListener): void {
    this.connection.listen(SRVID.leader, (data) => {
      const pnn = wordOf("the leader's broadcast", data, 0, 1);
      listener.onLeader(pnn === UNKNOWN_PNN ? undefined : pnn);
    });
    this.connection.listen(SRVID.reconfigure, () => listener.onRecovered?.());
    this.connection.listen(SRVID.note, (data) => {
      const note = noteOf(data);
      if (note !== undefined) listener.onNote(note);
    });
  }

  readState(onState: (state: DaemonState) => void, withSettings = true): void {
    this.reader.read(onState, withSettings);
  }

  /** Resolves when ctdbd has acted on all that was sent before: it reads in order. */
  caughtUp(): Promise<void> {
    return new Promise((resolve) => {
      this.connection.ask('PING', () => {
        resolve();
      });
    });
  }

  setRecoveryMode(): void {
    this.connection.broadcast('SET_RECMODE', words(RECOVERY_ACTIVE));
  }

  callElection(to: number | 'this' | 'all'): void {
    this.connection.send(destinationOf(to), SRVID.leader, words(UNKNOWN_PNN));
  }

  nameLeader(pnn: number): void {
    this.connection.send(THIS_NODE, SRVID.leader, words(pnn));
  }
}
