// What a review needs to know of the files, because the objects do not show it.
import { type ComposeValue, wholeFile } from '../document/compose-value.ts';
import type { Fields } from '../document/fields.ts';
import { type Danger, Problems, problemText } from '../document/problems.ts';
import { readEnvFile } from '../project/env-reading.ts';
import { hostPath, resolvePath } from '../syntax/file-path.ts';
import { contentOf } from './contents.ts';
import { type BindMount, declaredMounts } from './declared-mounts.ts';
import { entryName, nameFor } from './local-files.ts';
import { type Conversion, objectName } from './object-parts.ts';
import { localPath } from './project-paths.ts';
import type { Outage } from './update-order.ts';
import { hostKey } from './web-hosts.ts';

export interface FileFacts {
  /** The warnings that predict a broken site, lost data or an undelivered change. */
  readonly dangers: readonly (Danger & { readonly message: string })[];
  readonly outages?: readonly Outage[];
  /** The entries of `x-berth-accept`. */
  readonly accepted: readonly string[];
  /** The variables without a value that the entry `key` in the `environment` of a container refers to. */
  readonly valueless: readonly (Record<'key' | 'name' | 'service', string> & { readonly hasDefault: boolean })[];
  /** The containers that have an `env_file`. */
  readonly envFileServices: readonly string[];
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
  const { services, sources, top, variables } = project;
  const hasDefault = (name: string): boolean => !sources.unsetVariables.has(name);
  return {
    dangers: warnings.flatMap((each) => (each.danger ? { ...each.danger, message: problemText(each) } : [])),
    accepted: top.texts('x-berth-accept').map(({ text }) => text),
    valueless: [...services].flatMap(([service, fields]) =>
      fields
        .pairs('environment')
        .flatMap(([key, text, at]) =>
          (text === undefined ? [key] : (at.variables ?? []))
            .filter((name) => !variables.get(name))
            .map((name) => ({ service: objectName(service), key, name, hasDefault: hasDefault(name) })),
        ),
    ),
    envFileServices: [...services].flatMap(([name, fields]) => (fields.has('env_file') ? objectName(name) : [])),
  };
}

/** A value that a part of the stack gets from a file or from the shell of this machine. */
export interface FileValue {
  /** The container. Absent for a config, a secret or a copied file. */
  readonly service?: string | undefined;
  /** `$NAME`, `command`, `image`, `build`, `hosts` or `ports` of a service, or else an object such as `Secret/key`. */
  readonly part: string;
  /** Of the variable or, for a whole file, of the config, the secret or the mounted path. */
  readonly name: string;
  /** Absent for the shell. */
  readonly file?: string | undefined;
  /** The name of the file in the copy of a directory. */
  readonly entry?: string;
  /** Absent if the file gives the whole part. */
  readonly value?: string;
}

/** A directory with more files is sent as an image, whose contents a review cannot compare. */
const entriesMax = 1_000;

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
      const isOfShell = !project.sources.stored?.variables.has(name);
      return value === undefined || (file === undefined && !isOfShell) ? [] : { ...part, name, file, value };
    });
  const ofFile = (part: Part, name: string, file: string): readonly FileValue[] =>
    files.isSettings?.(file) || files.kindOf(file) !== 'file' ? [] : [{ ...part, name, file }];
  const ofMount = ({ path, readOnly, target }: BindMount): readonly FileValue[] => {
    const [part, local] = [`ConfigMap/${nameFor('files', path, conversion)}`, localPath(path, conversion)];
    const own = readOnly && files.kindOf(local) === 'directory' ? files.mountedFiles?.(local) : undefined;
    if (!own?.isInGit) return ofFile({ part }, target, local);
    const untracked = new Set(files.list(local)).difference(new Set(own.tracked));
    return [...untracked].slice(0, entriesMax).map((each) => ({
      ...{ part, entry: entryName(each), name: resolvePath(target, each) },
      file: resolvePath(local, each),
    }));
  };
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
      build: (fields.fields('build')?.pairs('args') ?? []).flatMap(([key, text, at]) =>
        text === undefined ? key : (at.variables ?? []),
      ),
      hosts: routeVariablesOf(fields),
      ports: variablesIn(fields.find('ports')),
    };
    return [
      ...[...environment.values()].flat(),
      ...Object.entries(parts).flatMap(([part, names]) =>
        ofVariables({ service, part }, names).filter(({ value }) => value),
      ),
      ...declaredMounts({ name, fields }, conversion).flatMap((mount) => (mount.type === 'bind' ? ofMount(mount) : [])),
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
