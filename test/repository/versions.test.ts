import { minimumVersion, versionNumbers } from '@berth/api';
import { releaseVersion } from '@berth/api/basics';
import { expect, test } from 'vitest';
import { readSource, sourceFiles } from './source-tree.ts';

interface Manifest {
  readonly version?: string;
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly devDependencies?: Readonly<Record<string, string>>;
}

const { version } = JSON.parse(readSource('package.json')) as Manifest;
const files = sourceFiles();
test('the programs state the version of the root package, and work with the previous minor release', () => {
  const [major = 0, minor = 0] = versionNumbers(releaseVersion);
  expect([releaseVersion, minimumVersion]).toEqual([version, `${major}.${minor - 1}.0`]);
});

test('every package and the lock file have the version of the root package', () => {
  const lock = JSON.parse(readSource('package-lock.json')) as Manifest & { packages: Record<string, Manifest> };
  const manifests: readonly (readonly [string, Manifest])[] = [
    ...files
      .filter((file) => /^(?:packages\/[^/]+\/)?package\.json$/.test(file))
      .map((file) => [file, JSON.parse(readSource(file))] as const),
    ['package-lock.json', lock],
    ...Object.entries(lock.packages)
      .filter(([path]) => !path.includes('node_modules/'))
      .map(([path, locked]) => [`package-lock.json, "${path}"`, locked] as const),
  ];
  const different = manifests.flatMap(([place, manifest]) =>
    Object.entries({ version: manifest.version, ...manifest.dependencies, ...manifest.devDependencies })
      .filter(([name, found]) => (name === 'version' || name.startsWith('@berth/')) && found !== version)
      .map(([name, found]) => `${place}: ${name} ${found}`),
  );
  expect(different).toEqual([]);
});

test('the manual names the files of that version', () => {
  const different = files
    .filter((file) => file.endsWith('.md') && file !== 'CHANGELOG.md')
    .flatMap((page) =>
      [...readSource(page).matchAll(/(?:\bberth[-_]|\(version )(\d+\.\d+\.\d+)/g)]
        .filter(([, found]) => found !== version)
        .map(([text]) => `${page}: ${text}`),
    );
  expect(different).toEqual([]);
});
