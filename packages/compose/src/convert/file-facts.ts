// What a review needs to know of the files, because the objects do not show it.
import { type ComposeValue, wholeFile } from '../document/compose-value.ts';
import type { Fields } from '../document/fields.ts';
import { originText, Problems, problemText } from '../document/problems.ts';
import { readEnvFile } from '../project/env-reading.ts';
import { hostPath } from '../syntax/file-path.ts';
import { contentOf } from './contents.ts';
import { declaredMounts } from './declared-mounts.ts';
import { nameFor } from './local-files.ts';
import { type Conversion, objectName } from './object-parts.ts';
import { localPath } from './project-paths.ts';
import type { Outage } from './update-order.ts';
import { hostKey } from './web-hosts.ts';

export interface FileFacts {
  /** The warnings that predict a broken site or lost data. */
  readonly dangers: readonly string[];
  readonly outages?: readonly Outage[];
  /** The places of keys and labels that look like Berth's or Traefik's, but have no effect. */
  readonly strayKeys: readonly string[];
  /** The variables in host names and routes that have no value. `isEmpty`: no default takes its place. */
  readonly routeVariables: readonly { readonly service: string; readonly name: string; readonly isEmpty: boolean }[];
}

function variablesIn(value: ComposeValue | undefined): readonly string[] {
  const members = value?.kind === 'map' ? [...value.entries.values()] : value?.kind === 'list' ? value.items : [];
  return [...(value?.at.variables ?? []), ...members.flatMap(variablesIn)];
}

const labelsOf = (fields: Fields) => [...fields.pairs('labels'), ...(fields.fields('deploy')?.pairs('labels') ?? [])];

function routeVariablesOf(fields: Fields): readonly string[] {
  const labels = labelsOf(fields).filter(([name]) => name.startsWith('traefik.'));
  return [...variablesIn(fields.find(hostKey)), ...labels.flatMap(([, , at]) => at.variables ?? [])];
}

/** Call it after the conversion, which adds the warnings. */
export function fileFactsOf({ problems: { warnings }, project }: Conversion): FileFacts {
  const { services, sources, variables } = project;
  // With too much indentation, a key becomes a variable or a label.
  const indented = [...services.values()]
    .flatMap((fields) => [...fields.pairs('environment'), ...labelsOf(fields)])
    .flatMap(([name, , at]) => (name.startsWith('x-berth') ? originText(at) : []));
  const ignored = warnings.flatMap(({ isStrayKey, path, place }) => (isStrayKey ? `${place}: ${path}` : []));
  return {
    dangers: warnings.filter(({ isDanger }) => isDanger).map(problemText),
    strayKeys: [...ignored, ...indented],
    routeVariables: [...services].flatMap(([service, fields]) =>
      routeVariablesOf(fields)
        .filter((name) => sources.usedVariables.has(name) && !variables.get(name))
        .map((name) => ({
          service: objectName(service),
          name,
          isEmpty: sources.unsetVariables.has(name) || variables.get(name) === '',
        })),
    ),
  };
}

/** A value that a part of the stack gets from a file of this machine. */
export interface FileValue {
  /** The container. Absent for a config, a secret or a copied file. */
  readonly service?: string | undefined;
  /** `$NAME`, `command`, `image`, `hosts` or `ports` of a service, or else an object such as `Secret/key`. */
  readonly part: string;
  /** Of the variable or, for a whole file, of the config, the secret or the mounted path. */
  readonly name: string;
  readonly file: string;
  /** Absent if the file gives the whole part. */
  readonly value?: string;
}

type Part = Pick<FileValue, 'part' | 'service'>;

export function fileValues(conversion: Conversion): readonly FileValue[] {
  const { files, project } = conversion;
  const { variables } = project;
  const read = (path: string, own = files, known = variables) =>
    readEnvFile({ path, at: wholeFile(path) }, { files: own, problems: new Problems(), variables: known });
  const envFiles = project.sources.envFiles.map((file) => ({ file, values: read(file, project.place.files) }));
  const ofVariables = (part: Part, names: readonly string[]): readonly FileValue[] =>
    names.flatMap((name) => {
      const value = variables.get(name);
      // A tool such as direnv exports the values of the file to the shell.
      const { file } = envFiles.findLast(({ values }) => values.get(name) === value) ?? {};
      return file === undefined || value === undefined ? [] : { ...part, name, file, value };
    });
  const ofFile = (part: Part, name: string, file: string): readonly FileValue[] =>
    files.isSettings?.(file) || files.kindOf(file) !== 'file' ? [] : [{ ...part, name, file }];
  const ofService = (name: string, fields: Fields): readonly FileValue[] => {
    const service = objectName(name);
    const environment = new Map<string, readonly FileValue[]>();
    for (const item of fields.items('env_file')) {
      const file = hostPath(item.at('path'), item.text('path') ?? '', variables);
      const referenced = new Set<string>();
      const get = (key: string): string | undefined => {
        referenced.add(key);
        return variables.get(key);
      };
      for (const [key, text] of read(file, files, { get })) {
        const part = { service, part: `$${key}` };
        // A line of a tracked file may refer to a variable of an untracked one.
        const used = ofVariables(part, [...referenced]).filter(({ value }) => value && text.includes(value));
        environment.set(key, [...ofFile(part, key, file), ...used]);
      }
    }
    for (const [key, text, at] of fields.pairs('environment'))
      environment.set(
        key,
        ofVariables({ service, part: `$${key}` }, text === undefined ? [key] : (at.variables ?? [])),
      );
    const parts = {
      command: ['entrypoint', 'command'].flatMap((key) => variablesIn(fields.find(key))),
      image: fields.has('build') ? [] : variablesIn(fields.find('image')),
      hosts: routeVariablesOf(fields),
      ports: variablesIn(fields.find('ports')),
    };
    return [
      ...[...environment.values()].flat(),
      ...Object.entries(parts).flatMap(([part, names]) =>
        ofVariables({ service, part }, names).filter(({ value }) => value),
      ),
      ...declaredMounts({ name, fields }, conversion).flatMap((mount) =>
        mount.type === 'bind'
          ? ofFile(
              { part: `ConfigMap/${nameFor('files', mount.path, conversion)}` },
              mount.target,
              localPath(mount.path, conversion),
            )
          : [],
      ),
    ];
  };
  const ofContents = (section: 'configs' | 'secrets', kind: string): readonly FileValue[] =>
    (project.top.fields(section)?.names ?? []).flatMap((name) => {
      const member = project.top.fields(section)?.fields(name);
      const part = { part: `${kind}/${contentOf(section, name, conversion).objectName}` };
      const [path, variable] = [member?.text('file'), member?.text('environment')];
      if (member && path !== undefined) return ofFile(part, name, hostPath(member.at('file'), path, variables));
      return ofVariables(part, variable === undefined ? variablesIn(member?.find('content')) : [variable]);
    });
  return [
    ...[...project.services, ...project.inactive].flatMap(([name, fields]) => ofService(name, fields)),
    ...ofContents('configs', 'ConfigMap'),
    ...ofContents('secrets', 'Secret'),
  ];
}
