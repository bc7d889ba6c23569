import { type DestinationStream, type Logger, pino } from 'pino';

export const logLevels = ['trace', 'debug', 'info', 'warn', 'error', 'silent'] as const;
export type LogLevel = (typeof logLevels)[number];

/** Log fields that could contain credentials and are redacted. */
const secretFields = ['authorization', 'token', 'secret', 'privateKey', 'caKey'] as const;
/** Inside an object, these include the values of a Secret that is logged by mistake. */
const nestedSecretFields = [...secretFields, 'data', 'stringData'] as const;
const censor = '[redacted]';

/** A wildcard in pino's paths would do the same, but takes longer than the rest of a request's log line. */
function withoutNestedSecrets(entry: Record<string, unknown>): Record<string, unknown> {
  let redacted = entry;
  for (const key in entry) {
    const value = entry[key];
    // An error is redacted after its serializer has run.
    if (typeof value !== 'object' || value === null || key === 'err') continue;
    for (const field of nestedSecretFields)
      if (field in value) redacted = { ...redacted, [key]: { ...(redacted[key] as object), [field]: censor } };
  }
  return redacted;
}

export interface LogOptions {
  readonly level: LogLevel;
  readonly serverName: string;
  /** Defaults to stdout, written synchronously so that no line is lost in a crash. */
  readonly destination?: DestinationStream;
}

/** Creates the JSON logger of the process. Components use child loggers. */
export function openLog({ level, serverName, destination }: LogOptions): Logger {
  return pino(
    {
      level,
      base: { server: serverName },
      timestamp: pino.stdTimeFunctions.isoTime,
      formatters: { level: (label) => ({ level: label }), log: withoutNestedSecrets },
      redact: {
        paths: [...secretFields, ...nestedSecretFields.map((field) => `err.${field}`), 'req.headers.authorization'],
        censor,
      },
    },
    destination ?? pino.destination({ dest: 1, sync: true }),
  );
}
