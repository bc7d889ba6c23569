import { messageOf, type World } from '@berth/world';
import type { CoreOptions, FromCore, StateFound, ToCore } from '../link/core-messages.ts';
import { ConsensusDriver, type CorePorts } from './consensus-driver.ts';

export interface CoreThread {
  post(message: FromCore, transfer?: readonly ArrayBuffer[]): void;
  /** Called last, after the core has stopped or could not start. */
  end(): void;
}

/** Starts the consensus core, and returns the handler for the messages of the main thread. */
export function runCore(
  world: World,
  options: CoreOptions,
  { post, end }: CoreThread,
  ports?: CorePorts,
): (message: ToCore) => void {
  let driver: ConsensusDriver | undefined;
  let stateOpened: (found: StateFound) => void = () => undefined;
  const openState = (stateFolder: string): Promise<StateFound> => {
    const { promise, resolve } = Promise.withResolvers<StateFound>();
    stateOpened = resolve;
    post({ kind: 'open-state', stateFolder });
    return promise;
  };
  const stop = async (): Promise<void> => {
    await driver?.stop();
    post({ kind: 'stopped' });
    end();
  };
  ConsensusDriver.start(world, options, post, openState, ports).then(
    (started) => {
      driver = started;
    },
    (error: unknown) => {
      post({ kind: 'refused', message: messageOf(error) });
      end();
    },
  );
  return (message) => {
    if (message.kind === 'state-opened') stateOpened(message.found);
    else if (message.kind === 'stop') void stop();
    else driver?.receive(message);
  };
}
