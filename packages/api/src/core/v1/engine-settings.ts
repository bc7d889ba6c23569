import type { Pod } from './pod.ts';

/** Limits of the processes of a container, as `setrlimit` has them; -1 is none. */
export interface ProcessLimit {
  readonly soft: number;
  readonly hard: number;
}

/** What the container engine offers and Kubernetes has no field for: an annotation of the pod says it for one container. */
export interface EngineSettings {
  /** A small init process in front of the program reaps what ended. */
  readonly init?: boolean;
  /** By name, e.g. `nofile`. */
  readonly ulimits?: Readonly<Record<string, ProcessLimit>>;
  /** Mount paths whose volume gets the files that the image has there, as long as the volume is empty. */
  readonly fill?: readonly string[];
  /** Mount paths of `hostPath` volumes that are devices: the container may use them. */
  readonly devices?: readonly string[];
}

export const engineSettingsPrefix = 'engine.berth.dev/';

/** Key of the annotation. */
export function engineSettingsKey(container: string): string {
  return `${engineSettingsPrefix}${container}`;
}

const limitName = /^[a-z]{1,20}$/;
const listMax = 100;

/** Throws a sentence when the annotation is not what it should be. */
export function engineSettingsOf({ metadata }: Pick<Pod, 'metadata'>, container: string): EngineSettings {
  const key = engineSettingsKey(container);
  const text = metadata.annotations?.[key];
  if (text === undefined) return {};
  const settings = parseEngineSettings(text);
  if (settings === undefined) throw new Error(`annotation ${key}: ${expected}`);
  return settings;
}

const expected =
  'must be {"init": true, "ulimits": {"nofile": {"soft": 1024, "hard": 4096}}, "fill": ["/data"], "devices": ["/dev/dri"]} or a part of it';

export function engineSettingsFault(text: string): string | undefined {
  return parseEngineSettings(text) === undefined ? expected : undefined;
}

/** Undefined when the text is not valid. */
export function parseEngineSettings(text: string): EngineSettings | undefined {
  try {
    const value: unknown = JSON.parse(text);
    return isSettings(value) ? value : undefined;
  } catch {
    return undefined;
  }
}

function isSettings(value: unknown): value is EngineSettings {
  if (!isFields(value)) return false;
  const { devices = [], fill = [], init = false, ulimits = {}, ...others } = value;
  return (
    typeof init === 'boolean' &&
    isPaths(fill) &&
    isPaths(devices) &&
    isFields(ulimits) &&
    Object.entries(ulimits).every(([name, limit]) => limitName.test(name) && isLimit(limit)) &&
    Object.keys(others).length === 0
  );
}

function isPaths(value: unknown): boolean {
  if (!Array.isArray(value) || value.length > listMax) return false;
  return value.every((path) => typeof path === 'string' && path.startsWith('/'));
}

function isLimit(value: unknown): value is ProcessLimit {
  return (
    isFields(value) && ['soft', 'hard'].every((end) => Number.isSafeInteger(value[end]) && Number(value[end]) >= -1)
  );
}

function isFields(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
