// Keeps the bytecode of each chunk in dist/bin/cache/RUNTIME/CHUNK. A cache is executable code, so it lives beside the
// program: whoever can write there can already replace the program, and the sandbox keeps that directory read-only.
import {
  accessSync,
  closeSync,
  constants,
  fstatSync,
  mkdirSync,
  openSync,
  readdirSync,
  readSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { basename, join } from 'node:path';
import { cachedDataVersionTag, setFlagsFromString } from 'node:v8';
import { Script } from 'node:vm';
import { crc32 } from 'node:zlib';

/** How many combinations of a Node and its V8 flags keep their caches. */
const MAX_RUNTIMES = 8;
const RUNTIME_NAME = /^v\d.*-\d+-\d+$/;
/** A temporary file of this age has no writer any more. */
const ABANDONED_AFTER_MS = 60_000;
const CHECKSUM_BYTES = 4;
const WRITABLE_BY_OTHERS = 0o022;

/** Compiles the files of one directory. A cache that cannot be read, trusted or written only costs time. */
export class CodeCache {
  #sourceDirectory;
  #cacheDirectory;
  #owner;
  /** Undefined until the first miss in `#cacheDirectory`. */
  #isWritable;

  /** @param {string} sourceDirectory */
  constructor(sourceDirectory) {
    this.#sourceDirectory = sourceDirectory;
    this.#owner = statSync(sourceDirectory).uid;
  }

  /**
   * @param {string} name of a file in the directory
   * @param {Buffer} source its content
   * @returns {Script}
   */
  compile(name, source) {
    this.#selectDirectory();
    const filename = `${this.#sourceDirectory}/${name}`;
    const path = `${this.#cacheDirectory}/${name}.bin`;
    const text = source.toString();
    // V8 compares only the length of the source, and can crash on damaged data. It also stores the file name for stack
    // traces. So the checksum covers the path, the source and the data.
    const key = crc32(source, crc32(path));
    const cachedData = unlessSystemError(() => this.#read(path, key));
    if (cachedData !== undefined) {
      const script = new Script(text, { filename, cachedData });
      // V8 has compiled the source instead. The next process writes a new cache.
      if (script.cachedDataRejected) unlessSystemError(() => rmSync(path));
      return script;
    }

    this.#isWritable ??= unlessSystemError(() => this.#prepareDirectory()) ?? false;
    if (!this.#isWritable) return new Script(text, { filename });
    const script = compileEagerly(text, filename);
    this.#isWritable = unlessSystemError(() => this.#write(path, key, script.createCachedData())) ?? false;
    return script;
  }

  /** V8 rejects a cache that was made with other flags, and a process may change them while it runs. */
  #selectDirectory() {
    // The tag covers V8's version and flags, and the features of the CPU. Two builds of one Node can differ too.
    const runtime = [process.version, process.platform, process.arch, crc32(process.execPath), cachedDataVersionTag()];
    const directory = `${this.#sourceDirectory}/cache/${runtime.join('-')}`;
    if (directory !== this.#cacheDirectory) this.#isWritable = undefined;
    this.#cacheDirectory = directory;
  }

  #read(path, key) {
    const file = openSync(path);
    try {
      const { mode, size, uid } = fstatSync(file);
      if (uid !== this.#owner || (mode & WRITABLE_BY_OTHERS) !== 0 || size <= CHECKSUM_BYTES) return undefined;
      const content = Buffer.allocUnsafe(size);
      readSync(file, content);
      const data = content.subarray(0, -CHECKSUM_BYTES);
      return content.readUInt32LE(data.length) === crc32(data, key) ? data : undefined;
    } finally {
      closeSync(file);
    }
  }

  #write(path, key, data) {
    const checksum = Buffer.alloc(CHECKSUM_BYTES);
    checksum.writeUInt32LE(crc32(data, key));
    const temporary = `${path}.${process.pid}.tmp`;
    try {
      writeFileSync(temporary, Buffer.concat([data, checksum]), { flag: 'wx', mode: 0o644 });
      renameSync(temporary, path);
      return true;
    } finally {
      rmSync(temporary, { force: true });
    }
  }

  /** Creates the directory and removes outdated files. Returns whether this process may write there. */
  #prepareDirectory() {
    // After `sudo`, the owner could neither use nor remove the files.
    if (process.geteuid?.() !== this.#owner) return false;
    mkdirSync(this.#cacheDirectory, { recursive: true, mode: 0o755 });
    accessSync(this.#cacheDirectory, constants.W_OK);
    unlessSystemError(() => removeOutdated(this.#cacheDirectory));
    return true;
  }
}

/** Removes the caches of the oldest other runtimes, and the temporary files of writers that were killed. */
function removeOutdated(cacheDirectory) {
  const pathsIn = (directory) => readdirSync(directory).map((name) => join(directory, name));
  const ageMs = (path) => Date.now() - statSync(path).mtimeMs;
  const oldRuntimes = pathsIn(join(cacheDirectory, '..'))
    .filter((path) => path !== cacheDirectory && RUNTIME_NAME.test(basename(path)))
    .sort((a, b) => ageMs(a) - ageMs(b))
    .slice(MAX_RUNTIMES - 1);
  const abandonedFiles = pathsIn(cacheDirectory).filter(
    (path) => path.endsWith('.tmp') && ageMs(path) > ABANDONED_AFTER_MS,
  );
  for (const path of [...oldRuntimes, ...abandonedFiles]) rmSync(path, { recursive: true, force: true });
}

/** V8 normally compiles a function at its first call, so a cache would serve only the command that happened to write it. */
function compileEagerly(text, filename) {
  setFlagsFromString('--no-lazy');
  try {
    return new Script(text, { filename });
  } finally {
    setFlagsFromString('--lazy');
  }
}

function unlessSystemError(work) {
  try {
    return work();
  } catch (error) {
    if (error.code === undefined) throw error;
    return undefined;
  }
}
