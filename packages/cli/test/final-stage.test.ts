import { expect, test } from 'vitest';
import { finalStage } from '../src/image/final-stage.ts';

const stages = `# syntax=docker/dockerfile:1
ARG VERSION=22
ARG BASE="node:\${VERSION}"
FROM --platform=$BUILDPLATFORM golang:1 AS tools
RUN make
FROM $BASE AS common
WORKDIR /app
RUN first \\
  # A comment
  copy second
RUN <<END
FROM wrong
END
from common as web
ENV A=1
COPY --from=tools /out /out
`;

test.each([
  [[], { base: 'node:22', layersMax: 4 }],
  [['--build-arg=VERSION=26'], { base: 'node:26', layersMax: 4 }],
  [['--target=common'], { base: 'node:22', layersMax: 3 }],
  [['--target=tools'], { base: 'golang:1', layersMax: 1 }],
  [['--build-context=node:22=docker-image://other'], undefined],
])('the final stage of a build with %j', (args, expected) => {
  expect(finalStage(stages, args)).toEqual(expected);
});

test.each(['', 'FROM scratch', 'FROM node:$UNSET', 'ARG NAME\nFROM $NAME'])('%j names no base image', (dockerfile) => {
  expect(finalStage(dockerfile, [])).toBeUndefined();
});
