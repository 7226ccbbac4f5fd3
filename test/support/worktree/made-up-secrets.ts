// Assembled at run time, so that no file of this repository contains something that looks like a secret.

/** `length` characters that spell out that they are made up. */
export function madeUp(length: number, seed = '7'): string {
  return `MadeUp${seed}NotReal4`.repeat(length).slice(0, length);
}

export function madeUpToken(seed?: string): string {
  return ['ghp', madeUp(36, seed)].join('_');
}

export function madeUpKey(lineEnd = '\n'): string {
  const [begin, end] = ['BEGIN', 'END'].map((word) => `-----${word} RSA ${'PRIVATE'} KEY-----`);
  return [begin, madeUp(64, '1'), madeUp(64, '2'), madeUp(64, '3'), end, ''].join(lineEnd);
}
