import type { Pod } from '../core/v1/pod.ts';
import { isAbsolutePath, isFields, isListOf, isText } from '../meta/json-annotation.ts';
import { recordedState } from '../text/recorded-state.ts';

/** A `setrlimit` limit for the processes of a container. -1 means unlimited. */
export interface ProcessLimit {
  readonly soft: number;
  readonly hard: number;
}

/** Container engine options that Kubernetes has no field for. A pod annotation sets them for one container. */
export interface EngineSettings {
  /** Runs a small init process that reaps zombie processes. */
  readonly init?: boolean;
  /** By name, e.g. `nofile`. */
  readonly ulimits?: Readonly<Record<string, ProcessLimit>>;
  /** Mount paths whose volume, if empty, is populated with the files that the image has at that path. */
  readonly fill?: readonly string[];
  /** Mount paths of `hostPath` volumes that are devices: the container may use them. */
  readonly devices?: readonly string[];
  /** The initial contents of empty volumes, by volume name. */
  readonly seeds?: Readonly<Record<string, VolumeSeed>>;
  /** By mount path: the volumes with the `FileDelivery` of its project files, and with their contents. */
  readonly files?: Readonly<Record<string, { readonly list: string; readonly contents?: string }>>;
  /** Names that are looked up in the image. They replace its `USER`, so `runAsUser` and `runAsGroup` take precedence. */
  readonly user?: string;
  readonly group?: string;
  /** Supplementary groups, by name or number. */
  readonly groups?: readonly string[];
}

/** A directory in an image of the pod's namespace. */
export interface VolumeSeed {
  readonly image: string;
  readonly path: string;
  /** The pod that saves the image when it stops on the same node. The image is removed after use. */
  readonly fromPod?: string;
}

/** The name or number of a user or group. */
export function isAccountName(value: unknown): value is string {
  return typeof value === 'string' && /^\w[\w.@$-]{0,63}$/.test(value);
}

export const engineSettingsPrefix = 'engine.berth.dev/';

/** Key of the annotation. */
export function engineSettingsKey(container: string): string {
  return `${engineSettingsPrefix}${container}`;
}

const limitName = /^[a-z]{1,20}$/;

/** Throws if the annotation is invalid. */
export function engineSettingsOf({ metadata }: Pick<Pod, 'metadata'>, container: string): EngineSettings {
  const key = engineSettingsKey(container);
  const text = metadata.annotations?.[key];
  if (text === undefined) return {};
  const settings = parseEngineSettings(text);
  if (settings === undefined) throw new Error(`annotation ${key}: ${expected}`);
  return settings;
}

const expected =
  'must be {"init": true, "ulimits": {"nofile": {"soft": 1024, "hard": 4096}}, "fill": ["/data"], "devices": ["/dev/dri"], "user": "app", "group": "app", "groups": ["video"], "seeds": {"VOLUME": {"image": "IMAGE", "path": "/files"}}, "files": {"/conf": {"list": "VOLUME"}}} or a subset of these keys';

export function engineSettingsError(text: string): string | undefined {
  return parseEngineSettings(text) === undefined ? expected : undefined;
}

/** Undefined when the text is not valid. */
export function parseEngineSettings(text: string): EngineSettings | undefined {
  return recordedState(text, isSettings);
}

function isSettings(value: unknown): value is EngineSettings {
  if (!isFields(value)) return false;
  const {
    devices = [],
    fill = [],
    files = {},
    init = false,
    ulimits = {},
    seeds = {},
    user,
    group,
    groups = [],
    ...others
  } = value;
  return (
    typeof init === 'boolean' &&
    isListOf(fill, isAbsolutePath) &&
    isListOf(devices, isAbsolutePath) &&
    isFields(ulimits) &&
    Object.entries(ulimits).every(([name, limit]) => limitName.test(name) && isLimit(limit)) &&
    isFields(files) &&
    Object.values(files).every((each) => isFields(each) && [each['list'], each['contents'] ?? '-'].every(isText)) &&
    isFields(seeds) &&
    Object.values(seeds).every(isSeed) &&
    [user, group].every((name) => name === undefined || isAccountName(name)) &&
    isListOf(groups, isAccountName) &&
    Object.keys(others).length === 0
  );
}

function isSeed(value: unknown): boolean {
  if (!isFields(value)) return false;
  const { fromPod = '-', image, path, ...others } = value;
  return isText(image) && isAbsolutePath(path) && isText(fromPod) && Object.keys(others).length === 0;
}

function isLimit(value: unknown): value is ProcessLimit {
  return (
    isFields(value) && ['soft', 'hard'].every((end) => Number.isSafeInteger(value[end]) && Number(value[end]) >= -1)
  );
}
