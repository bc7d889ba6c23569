/** The mutants that change no behaviour: by file, the name that `npm run test:mutants` prints, and the reason. */
export const equivalentMutants: Readonly<Record<string, Readonly<Record<string, string>>>> = {};
