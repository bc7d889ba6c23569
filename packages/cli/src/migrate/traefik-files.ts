import { readdirSync, readFileSync, statSync } from 'node:fs';
import { dirname, join, posix, relative, resolve } from 'node:path';
import { type ApiObject, deepEqual } from '@berth/api';
import { decodeYamlText } from '@berth/api/basics';
import { type TraefikContainer, traefikDynamicFile } from '@berth/compose';
import { type Note, type RouterInput, type TraefikInput, traefikSettings } from '@berth/fork';
import { messageOf } from '@berth/world';
import { sharedNamespace } from './compose-stacks.ts';
import { type InputFiles, noteOf, parseFile, type SourceText } from './input-files.ts';

export interface TraefikFiles {
  readonly traefik: TraefikInput;
  readonly middlewares: readonly ApiObject[];
  readonly routers: readonly RouterInput[];
  readonly ignored: readonly Note[];
  readonly notChecked: readonly Note[];
}

const staticPaths = ['/etc/traefik/traefik', '/.config/traefik', '/traefik'].flatMap((stem) =>
  ['toml', 'yaml', 'yml'].map((extension) => `${stem}.${extension}`),
);
/** Stands for a users file that is not on this machine. It is the hash of an empty password, and is not printed. */
const assumedUsers = 'user:{SHA}2jmj7l5rSw0yVb/vlWAYkK/YBwk=';

/** Reads the configuration of the first Traefik: from the files that its service mounts, and from those of `-f`. */
export function readTraefik(
  containers: readonly TraefikContainer[],
  files: Pick<InputFiles, 'dynamic' | 'static'>,
): TraefikFiles {
  const [container, ...others] = containers;
  const notChecked: Note[] = others.map(({ place }) => ({
    place,
    message: `only the settings of the Traefik in ${container?.place} are used; check the stacks of each Traefik separately`,
  }));
  const attempt = <T>(read: () => T): T | undefined => {
    try {
      return read();
    } catch (error) {
      return void notChecked.push(noteOf(messageOf(error)));
    }
  };
  const given = traefikSettings(container ?? {});
  const [mounted] = [given.get('configfile') ?? [], staticPaths].flat().flatMap((path) => filesAt(path, container));
  const hasOwn = given.keys().some((key) => key.startsWith('entrypoints.'));
  const file = mounted ?? (hasOwn ? undefined : nearestFirst(files.static, container)[0]);
  for (const { source } of files.static.filter((each) => resolve(each.source) !== resolve(file?.source ?? '')))
    notChecked.push({ place: source, message: 'Traefik has another static configuration in the input, which is used' });
  const document = file && attempt(() => parseFile(file).values[0]);
  const settings = document === undefined ? given : traefikSettings({ document });
  const place = document === undefined ? (hasOwn ? container?.place : undefined) : file?.source;
  const paths = ['directory', 'filename'].flatMap((key) => settings.get(`providers.file.${key}`) ?? []);
  const provided = paths.flatMap((path) => filesAt(path, container));
  if (paths.length > 0 && provided.length + files.dynamic.length === 0)
    notChecked.push({
      place: place ?? '',
      message: `Traefik reads ${paths.join(' and ')}, which is not in the input; add it with -f`,
    });
  const dynamic = [
    ...new Map(
      [...provided, ...nearestFirst(files.dynamic, container)].map((each) => [resolve(each.source), each]),
    ).values(),
  ];
  const converted = dynamic.flatMap((each) => attempt(() => convertFile(each, container)) ?? []);
  const defined = [
    ...converted.flatMap(({ objects, source }) => objects.map((object) => ({ object, source }))),
    ...containers.flatMap(({ middlewares, place }) => middlewares.map((object) => ({ object, source: place }))),
  ];
  const middlewares = [...Map.groupBy(defined, ({ object }) => `${object.kind} ${object.metadata.name}`)].flatMap(
    ([id, [first, ...later]]) => {
      for (const { source } of later.filter(({ object }) => !deepEqual(object, first?.object)))
        notChecked.push({ place: source, message: `${id} is also defined in ${first?.source}, which is used` });
      return first?.object ?? [];
    },
  );
  return {
    traefik: {
      place,
      settings,
      ports: container?.ports ?? [],
      tlsOptions: converted.flatMap((each) => each.tlsOptions),
    },
    middlewares,
    routers: converted.flatMap((each) => each.routers),
    ignored: converted.flatMap((each) => each.ignored),
    notChecked,
  };
}

/** A mount often names a path on the server. The files beside the Compose file are then the most likely copies. */
function nearestFirst(files: readonly SourceText[], container: TraefikContainer | undefined): readonly SourceText[] {
  const directory = dirname(container?.place ?? '.');
  const stepsUp = ({ source }: SourceText): number => relative(directory, source).split('../').length;
  return files.toSorted((one, other) => stepsUp(one) - stepsUp(other));
}

function convertFile({ source, text }: SourceText, container: TraefikContainer | undefined) {
  const environment = new Map(Object.entries(container?.environment ?? {}));
  // Other templates stay, so that the file or the middleware is reported.
  const filled = text.replaceAll(
    /\{\{-?\s*env\s+["`](\w+)["`]\s*-?\}\}/g,
    (all, name: string) => environment.get(name) ?? all,
  );
  const { placeOf, values } = parseFile({ source, text: filled });
  const readFile = (path: string): string => filesAt(path, container)[0]?.text ?? assumedUsers;
  const { objects, rejected, routers, tlsOptions } = traefikDynamicFile(values[0], {
    namespace: sharedNamespace,
    readFile,
  });
  return {
    source,
    objects,
    tlsOptions,
    ignored: rejected.map(({ name, path, problem }) => ({
      place: placeOf(path),
      message: `middleware ${name} is not converted: ${problem}`,
    })),
    routers: routers.map(
      ({ name, path, problem }): RouterInput => ({
        ...{ name, namespace: '', place: placeOf(path), outcome: 'refused' },
        ...{ ingresses: [], differences: [problem], isEnabled: true },
      }),
    ),
  };
}

/** The file, or the configuration files of the directory, that the container has at a path. */
function filesAt(inContainer: string, container: TraefikContainer | undefined): readonly SourceText[] {
  const wanted = posix.resolve('/', inContainer);
  const isBelow = (path: string, directory: string): boolean => `${path}/`.startsWith(`${directory}/`);
  const paths = (container?.mounts ?? []).flatMap(({ path, target }) => {
    if (isBelow(wanted, target)) return join(path, wanted.slice(target.length));
    return isBelow(target, wanted) ? path : [];
  });
  return paths.flatMap((path) => {
    try {
      const names = statSync(path).isDirectory() ? readdirSync(path, { recursive: true, encoding: 'utf8' }) : undefined;
      const files = names
        ?.filter((name) => /\.(?:ya?ml|toml)$/.test(name))
        .sort()
        .map((name) => join(path, name)) ?? [path];
      return files
        .filter((file) => statSync(file).isFile())
        .map((file) => ({ source: relative('.', file), text: decodeYamlText(readFileSync(file)) }));
    } catch {
      // The path belongs to the machine that runs Traefik. The caller reports what is missing.
      return [];
    }
  });
}
