import { mkdirSync, mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { onTestFinished, vi } from 'vitest';

/**
 * Each tag is a file with an image ID. A build yields the ID in the file `code`. As with a builder in a container, it
 * reaches the engine only with `--load`, unless the file `classic` exists: that builder does not know the option.
 * A build of the target `held` ends only when the test writes a line to the FIFO of that name.
 */
const script = `#!/bin/sh
cd "$(dirname "$0")"
file() { echo "tags/$(echo "$1" | tr / %)"; }
for last; do :; done
case "$1 $*" in
  version*) echo amd64 ;;
  build*fails-during-export*) until [ -s exporter ]; do sleep 0.05; done; exit 1 ;;
  build*--load*) [ ! -e classic ] || exit 125; loads=1 ;;
  build*) [ ! -e classic ] || loads=1 ;;
  image*) id=$(cat "$(file "$last")") || exit 1
    tags=$(grep -lx "$id" tags/* | sed 's|tags/\\(.*\\)|"\\1"|' | tr % / | paste -sd,)
    digests=$([ ! -e digests ] || sed "s/@ID/@$id/" digests)
    echo "{\\"Id\\": \\"$id\\", \\"Size\\": 7, \\"Architecture\\": \\"amd64\\", \\"RepoTags\\": [$tags], \\"RepoDigests\\": [$digests]}" ;;
  tag*) id=$(cat "$(file "$3")" 2>/dev/null || echo "$3"); echo "$id" >"$(file "$4")" ;;
  rmi*) rm "$(file "$last")" ;;
  save*) [ ! -e exporter ] || { echo $$ >exporter; exec sleep 100; }; printf archive ;;
esac
[ "$1" = build ] && [ "$last" != --help ] || exit 0
echo "$* base=$(cat tags/base:1 2>/dev/null)" >>builds
case "$*" in *--target=held*) read -r _ <held ;; esac
for each; do
  case $each in --tag=*) [ -z "$loads" ] || cp code "$(file "\${each#--tag=}")" ;; esac
done
`;

/** Replaces `docker` until the test ends. */
export class StandInDocker {
  /** A build context with a Dockerfile. */
  readonly context: string;

  constructor({ isClassic = false }: { readonly isClassic?: boolean } = {}) {
    const directory = mkdtempDisposableSync(join(tmpdir(), 'berth-docker-'));
    onTestFinished(directory.remove);
    this.context = directory.path;
    mkdirSync(join(this.context, 'tags'));
    writeFileSync(join(this.context, 'docker'), script, { mode: 0o755 });
    for (const name of ['builds', ...(isClassic ? ['classic'] : [])]) writeFileSync(join(this.context, name), '');
    writeFileSync(join(this.context, 'Dockerfile'), 'FROM base:1\n');
    this.code('c');
    vi.stubEnv('PATH', `${this.context}${delimiter}${process.env['PATH']}`);
  }

  /** Later builds yield the image whose ID repeats this digit. */
  code(digit: string): void {
    writeFileSync(join(this.context, 'code'), `sha256:${digit.repeat(64)}\n`);
  }

  tag(name: string, digit: string): void {
    writeFileSync(this.#fileOf(name), `sha256:${digit.repeat(64)}\n`);
  }

  /** Every image gets this name with a digest. `NAME@ID` is what the containerd image store lists. */
  digest(name: string): void {
    writeFileSync(join(this.context, 'digests'), JSON.stringify(name));
  }

  /** Exports hang, and a build with the target `fails-during-export` waits for one. Returns a test for its process. */
  stallExports(): () => boolean {
    const file = join(this.context, 'exporter');
    writeFileSync(file, '');
    return () => {
      try {
        return process.kill(Number(readFileSync(file, 'utf8')), 0);
      } catch {
        return false;
      }
    };
  }

  digitOf(name: string): string {
    return readFileSync(this.#fileOf(name), 'utf8').trim().slice(-1);
  }

  /** The arguments of each build, and the ID that `base:1` had during it. */
  get builds(): readonly string[] {
    return readFileSync(join(this.context, 'builds'), 'utf8').split('\n').filter(Boolean);
  }

  #fileOf(name: string): string {
    return join(this.context, 'tags', name.replaceAll('/', '%'));
  }
}
