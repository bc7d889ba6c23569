export function expectArchitecture(home: string, architecture: string): void;
export function expectIntegrity(path: string, integrity: string | undefined): void;
