import { readFileSync, realpathSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';

const MAX_FILE_BYTES = 1024 * 1024;

/** The checkout in which the tests ran. Its path differs between runs, so it must not become part of a name. */
export class Checkout {
  readonly #top: string;
  readonly #directory: string;
  readonly #prefixes: readonly string[];

  /** `directory`: where the command runs, relative to `top`. */
  constructor(top: string, directory = '') {
    this.#top = resolve(top);
    this.#directory = join(this.#top, directory);
    // The longer path first: on macOS the real one ends with the other.
    const paths = new Set([this.#top, orUndefined(() => realpathSync(top)) ?? this.#top]);
    this.#prefixes = [...paths].sort((a, b) => b.length - a.length).map((path) => `${path}/`);
  }

  /** Makes the paths in `text` relative to the top. */
  relative(text: string): string {
    return this.#prefixes.reduce((rest, prefix) => rest.replaceAll(prefix, ''), text);
  }

  /** A small file of the checkout, by its path from the directory or the top. Links out of it are not followed. */
  read(path: string): string | undefined {
    for (const file of [resolve(this.#directory, path), resolve(this.#top, path)]) {
      const real = file.startsWith(`${this.#top}/`) ? orUndefined(() => realpathSync(file)) : undefined;
      const isInside = this.#prefixes.some((prefix) => real?.startsWith(prefix));
      const stat = isInside ? orUndefined(() => statSync(file)) : undefined;
      if (stat?.isFile() && stat.size <= MAX_FILE_BYTES) return orUndefined(() => readFileSync(file, 'utf8'));
    }
    return undefined;
  }

  /** The name in the `package.json` of the directory. */
  packageName(): unknown {
    return orUndefined(() => JSON.parse(this.read('package.json') ?? '{}').name);
  }
}

/** Paths come from the output of tests, so any error only means that the file is not usable. */
function orUndefined<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}
