import { Metadata } from '@grpc/grpc-js';
import type { IAuthenticateRequest } from 'etcd3/lib/rpc.js';
import type { LoginConfig } from '../config/config.ts';

export interface LoginTools {
  readonly password: () => Promise<string>;
  /** Asks the member for a token. */
  readonly authenticate: (request: IAuthenticateRequest) => Promise<{ readonly token: string }>;
  /** Called when authentication is off on the member. */
  readonly onAuthOff: () => void;
}

/**
 * The login on one member. Other members need not know its token. A token can expire, a restarted member forgets all,
 * and each change of users and roles ends them. Authentication can also be switched on and off while a lock is held.
 */
export class Login {
  readonly #username: string | undefined;
  readonly #tools: LoginTools;
  #metadata: Promise<Metadata> | undefined;
  /** True while the member checks the password. */
  isUnderWay = false;
  /** True when authentication was off at the last login. */
  #wasOff = false;

  constructor(config: LoginConfig | undefined, tools: LoginTools) {
    this.#username = config?.username;
    this.#tools = tools;
  }

  /** Makes a call with the token, and once more with a new one when the member rejects it. */
  async run<T>(call: (metadata: Metadata) => Promise<T>): Promise<T> {
    const used = this.#current();
    try {
      return await call(await used);
    } catch (error) {
      if (!this.#isTokenRejected(error)) throw error;
      this.forget(used); // unless another call has fetched a new one already
      return call(await this.#current());
    }
  }

  /** All calls share one token. */
  #current(): Promise<Metadata> {
    const metadata = (this.#metadata ??= this.#logIn());
    metadata.catch(() => {
      this.forget(metadata);
    });
    return metadata;
  }

  /**
   * True when a new token may help.
   * etcd 3.4 cancels a watch with "permission denied" whatever is wrong with the login. As the status of a call these
   * words mean what they say, unless authentication was off at the last login: etcd then takes the name in the client
   * certificate for the user.
   */
  #isTokenRejected(error: unknown): boolean {
    const refusal =
      /invalid auth token|revision of auth store is old|user name is empty|desc = etcdserver: permission denied/;
    const isRefused =
      refusal.test(String(error)) || (this.#wasOff && String(error).includes('permission denied'));
    return this.#username !== undefined && isRefused;
  }

  /** Drops the token, so that the next call logs in. */
  forget(used = this.#metadata): void {
    if (this.#metadata === used) this.#metadata = undefined;
  }

  async #logIn(): Promise<Metadata> {
    const metadata = new Metadata();
    if (this.#username === undefined) return metadata;
    const password = await this.#tools.password();
    this.isUnderWay = true;
    try {
      const request = { name: this.#username, password };
      metadata.set('token', (await this.#tools.authenticate(request)).token);
      this.#wasOff = false;
    } catch (error) {
      if (!String(error).includes('authentication is not enabled')) throw error;
      this.#wasOff = true;
      this.#tools.onAuthOff();
    } finally {
      this.isUnderWay = false;
    }
    return metadata;
  }
}
