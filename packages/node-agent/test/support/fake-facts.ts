import type { Engine } from '../../src/engine/engine.ts';
import { EngineFacts, type EngineReading } from '../../src/node/engine-facts.ts';

/** The facts of an engine. Each reading gets the fields that `changes` has at that time. */
export async function factsOf(
  engine: Pick<Engine, 'info'>,
  changes: Partial<EngineReading> = {},
): Promise<EngineFacts> {
  const read = async () => ({ ...(await engine.info()), imageDirectory: '/', ...changes });
  return new EngineFacts(await read(), read);
}
