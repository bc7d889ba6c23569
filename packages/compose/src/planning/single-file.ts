import { type ClusterFacts, deployedVolumes } from '../convert/cluster-facts.ts';
import { declaredMounts } from '../convert/declared-mounts.ts';
import type { Conversion } from '../convert/object-parts.ts';
import { type OtherProfiles, otherProfilesOf } from '../convert/profile-groups.ts';
import { type Stack, stackOf } from '../convert/stack.ts';
import { type Problem, Problems } from '../document/problems.ts';
import { loadProject } from '../project/load-project.ts';
import type { ProjectFiles } from '../project/project-files.ts';
import { baseName, relativePath } from '../syntax/file-path.ts';

/** A Compose file without the directory that it came from. */
export interface SingleFile {
  readonly text: string;
  readonly stack: string;
  readonly namespace: string;
  readonly variables: ReadonlyMap<string, string>;
}

interface ConvertedFile {
  /** Undefined if there are errors. */
  readonly stack: Stack | undefined;
  readonly otherProfiles: OtherProfiles;
  readonly errors: readonly Problem[];
  readonly warnings: readonly Problem[];
  /** The variables that the file uses. */
  readonly variableNames: readonly string[];
}

const fileName = 'compose.yaml';
const directory = '/project';
const useCommand = 'Deploy it with `berth stack deploy` from its directory';

/** Converts a file as `berth stack deploy` does. Builds and other local files are errors. */
export function convertSingleFile(
  { namespace, stack: name, text, variables }: SingleFile,
  cluster?: ClusterFacts,
): ConvertedFile {
  const bytes = new TextEncoder().encode(text);
  const files: ProjectFiles = {
    read: (path) => (path === fileName ? bytes : undefined),
    kindOf: (path) => (path === fileName ? 'file' : undefined),
    list: () => undefined,
  };
  const used = new Set<string>();
  const get = (key: string): string | undefined => {
    used.add(key);
    return key === 'COMPOSE_PROJECT_NAME' ? name : variables.get(key);
  };
  const problems = new Problems();
  const project = loadProject({ files: [fileName], environment: { get }, directory }, files, problems);
  const conversion = {
    stack: name,
    namespace,
    project,
    files,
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
    // `checkLocalNeeds` says what happens to local directories here.
    warnings: problems.warnings.filter(({ message }) => !message.endsWith('[local-directory]')),
    variableNames: [...used].filter(
      (key) => !key.startsWith('COMPOSE_') || (key === 'COMPOSE_PROFILES' && hasProfiles),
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
      // A directory that an earlier deploy left on the node must not be replaced by an empty claim.
      if (readOnly || local === '.' || fileForm.test(baseName(path)) || nodeDirectories.includes(baseName(path)))
        problems.error(at, `this needs the local files in ${local}. ${useCommand}`);
      else problems.warn(at, `the files in ${local} are not copied: the data is kept in a claim, which starts empty`);
    }
  }
}
