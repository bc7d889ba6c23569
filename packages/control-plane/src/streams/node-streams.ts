import type { OpenStream } from '../http/stream-port.ts';

/** A late-bound `OpenStream`, for the parts of a server that start before the gateway. */
export class NodeStreams {
  #open: OpenStream | undefined;

  readonly open: OpenStream = async (...request) => {
    if (this.#open === undefined) throw new Error('this server cannot connect to nodes yet');
    return await this.#open(...request);
  };

  begin(open: OpenStream): void {
    this.#open = open;
  }
}
