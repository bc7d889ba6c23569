import type { IsLiteral } from '@berth/api';
import {
  baseName,
  type ClusterFacts,
  type Conversion,
  declaredMounts,
  deployedVolumes,
  literalValues,
  loadProject,
  type OtherProfiles,
  otherProfilesOf,
  type Problem,
  Problems,
  type Project,
  type ProjectFiles,
  relativePath,
  resolvePath,
  type Stack,
  type StackSettings,
  stackOf,
  wholeFile,
} from '@berth/compose';

/** A Compose file without the directory that it came from. */
export interface SingleFile {
  readonly text: string;
  readonly stack: string;
  readonly namespace: string;
  /** They count as those of a shell. */
  readonly variables: ReadonlyMap<string, string>;
  readonly settings?: StackSettings | undefined;
}

interface ConvertedFile {
  /** Undefined if there are errors. */
  readonly stack: Stack | undefined;
  readonly otherProfiles: OtherProfiles;
  readonly errors: readonly Problem[];
  readonly warnings: readonly Problem[];
  readonly project: Project;
  readonly isLiteral: IsLiteral;
  /** The variables that the file uses, and that are not stored. */
  readonly variableNames: readonly string[];
}

const fileName = 'compose.yaml';
const directory = '/project';
const useCommand = 'Deploy it with `berth stack deploy` from its directory';

function filesOf(name: string, text: string): ProjectFiles {
  const bytes = new TextEncoder().encode(text);
  const isOwn = (path: string): boolean => resolvePath(directory, path) === resolvePath(directory, name);
  return {
    read: (path) => (isOwn(path) ? bytes : undefined),
    kindOf: (path) => (isOwn(path) ? 'file' : undefined),
    list: () => undefined,
  };
}

/** The `name` of a file, with its variables replaced. */
export function projectNameOf({ text, variables }: Pick<SingleFile, 'text' | 'variables'>): string | undefined {
  const request = { files: [fileName], environment: variables, directory };
  return loadProject(request, filesOf(fileName, text), new Problems()).top.text('name') || undefined;
}

/**
 * Converts a file as `berth stack deploy` does. It stands for the first Compose file of the stored settings. Builds and
 * other local files are errors.
 */
export function convertSingleFile(
  { namespace, settings, stack: name, text, variables }: SingleFile,
  cluster?: ClusterFacts,
): ConvertedFile {
  const [first = fileName, ...others] = settings?.files ?? [];
  const used = new Set<string>();
  const get = (key: string): string | undefined => {
    used.add(key);
    return key === 'COMPOSE_PROJECT_NAME' ? name : variables.get(key);
  };
  const problems = new Problems();
  if (others.length > 0)
    problems.error(wholeFile(first), `the stack's stored settings also name ${others.join(', ')}. ${useCommand}`);
  // Without stored Compose files, a stored COMPOSE_FILE may name some.
  const named = settings === undefined || others.length > 0 ? [first] : [];
  const project = loadProject(
    { files: named, environment: { get }, directory, settings },
    filesOf(first, text),
    problems,
  );
  const conversion = {
    stack: name,
    namespace,
    project,
    files: project.files,
    hasStoredSettings: settings !== undefined,
    problems,
    directory,
    hasLocalNodes: false,
    ...(cluster && { cluster }),
  };
  const stack = stackOf(conversion);
  if (project.isComplete) checkLocalNeeds(conversion);
  const errors = problems.errors.map((problem) => ({
    ...problem,
    message: problem.message.replace(/^the file (.+) does not exist$/, `this needs the local file $1. ${useCommand}`),
  }));
  const hasProfiles = project.inactive.size > 0 || variables.has('COMPOSE_PROFILES');
  return {
    stack: errors.length === 0 ? stack : undefined,
    otherProfiles: otherProfilesOf(conversion, checkLocalNeeds),
    errors,
    project,
    isLiteral: literalValues(conversion),
    // `checkLocalNeeds` says what happens to local directories here.
    warnings: problems.warnings.filter(({ message }) => !message.endsWith('[local-directory]')),
    variableNames: [...used].filter(
      (key) =>
        !project.sources.stored?.variables.has(key) &&
        (!key.startsWith('COMPOSE_') || (key === 'COMPOSE_PROFILES' && hasProfiles)),
    ),
  };
}

/** Without the directory, only its name shows that a path is a file, such as `nginx.conf` or `Caddyfile`. */
const fileForm = /[^.]\.(?!d$)\w+$|file$|^\.env$/i;

function checkLocalNeeds(conversion: Conversion): void {
  const { cluster, problems, project } = conversion;
  const nodeDirectories = deployedVolumes(cluster).flatMap(({ hostPath }) =>
    hostPath === undefined ? [] : baseName(hostPath.path),
  );
  for (const [name, fields] of project.services) {
    if (fields.has('build'))
      fields.error('build', `this needs an image build. ${useCommand}, or replace build with image`);
    for (const mount of declaredMounts({ name, fields }, conversion)) {
      if (mount.type !== 'bind' || !mount.isRelative) continue;
      const { at, path, readOnly } = mount;
      const local = relativePath(directory, path);
      if (project.files.isSettings?.(local)) continue;
      // A directory that an earlier deploy left on the node must not be replaced by an empty claim.
      if (readOnly || local === '.' || fileForm.test(baseName(path)) || nodeDirectories.includes(baseName(path)))
        problems.error(at, `this needs the local files in ${local}. ${useCommand}`);
      else problems.warn(at, `the files in ${local} are not copied: the data is kept in a claim, which starts empty`);
    }
  }
}
