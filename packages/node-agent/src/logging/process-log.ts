import { type DestinationStream, type LevelWithSilent, pino } from 'pino';
import type { Log } from './log.ts';

/** Fields that could leak a credential into the log. */
const secretPaths = ['token', 'authorization', 'privateKey', '*.token', '*.authorization', '*.privateKey'];

export interface ProcessLogOptions {
  readonly level: LevelWithSilent;
  readonly nodeName: string;
  /** Default: standard output, written at once, so that no line is lost when the process dies. */
  readonly destination?: DestinationStream;
}

/** JSON lines as the servers write them, with the node's name in each. */
export function processLog({ level, nodeName, destination }: ProcessLogOptions): Log {
  return pino(
    {
      level,
      base: { node: nodeName },
      timestamp: pino.stdTimeFunctions.isoTime,
      formatters: { level: (label) => ({ level: label }) },
      serializers: { error: (error: unknown) => (error instanceof Error ? pino.stdSerializers.err(error) : error) },
      redact: { paths: secretPaths, censor: '[redacted]' },
    },
    destination ?? pino.destination({ dest: 1, sync: true }),
  );
}
