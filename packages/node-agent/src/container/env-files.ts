import type { Container, EnvVarSource, Pod } from '@berth/api';
import { messageOf } from '../engine/engine-error.ts';
import { PodStepError } from '../pod-model/pod-ports.ts';
import type { VolumeTools } from '../volume/bind-mount.ts';
import { volumePath } from '../volume/pod-files.ts';

/** A container with a larger file is not created. */
const envFileBytesMax = 2 ** 20;

/** The values of a container's `fileKeyRef` sources. Errors never quote a file, which may hold credentials. */
export async function fileVariables(
  { access, directories }: VolumeTools,
  pod: Pod,
  { env = [] }: Container,
): Promise<ReadonlyMap<EnvVarSource, string>> {
  const values = new Map<EnvVarSource, string>();
  for (const { name, valueFrom } of env) {
    if (valueFrom?.fileKeyRef === undefined) continue;
    const { key, optional, path, volumeName } = valueFrom.fileKeyRef;
    try {
      const volume = pod.spec.volumes?.find((each) => each.name === volumeName);
      if (volume?.emptyDir === undefined) throw new Error('must be in an emptyDir volume');
      const root = volumePath(directories, pod, volume);
      const text = await access.run('read', directories.own(root), { root, subPath: path, bytesMax: envFileBytesMax });
      const value = findValue(text ?? '', key);
      if (value !== undefined) values.set(valueFrom, value);
      else if (!optional) throw new Error(text === undefined ? 'does not exist' : `has no key ${JSON.stringify(key)}`);
    } catch (cause) {
      const message = `variable ${name}: the file ${JSON.stringify(path)} of volume "${volumeName}" ${messageOf(cause)}`;
      throw new PodStepError('CreateContainerConfigError', message, { cause });
    }
  }
  return values;
}

/** The first value of a key. Values are literal and may span lines. As in a shell, a space after `=` assigns nothing. */
function findValue(content: string, key: string): string | undefined {
  const text = `${content.replaceAll('\r\n', '\n')}\n`;
  const entry = /[ \t]*(?:#[^\n]*|([^\s=#][^=\n]*)(?<![ \t])=(?:'([^'\0]*)'[ \t]*(?:#[^\n]*)?|[ \t][^\n]*))?\n+/y;
  for (let at = 0; at < text.length; at = entry.lastIndex) {
    const found = entry.exec(text);
    if (found === null)
      throw new Error(`is invalid at line ${text.slice(0, at).split('\n').length}: expected KEY='value'`);
    if (found[1] === key) return found[2];
  }
  return undefined;
}
