import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { onTestFinished } from 'vitest';
import type { TestRepository } from './repository.ts';

export interface NpmRegistry {
  readonly url: string;
  /** The latest published version becomes `latest`. */
  publish(name: string, version: string, dependencies?: Readonly<Record<string, string>>): void;
}

/** By manifest. An archive contains its time of creation, and a package must have the same checksum in every registry. */
const tarballs = new Map<string, Buffer>();

function tarballOf({ top }: TestRepository, manifest: string): Buffer {
  const known = tarballs.get(manifest);
  if (known !== undefined) return known;
  const git = (input: string, ...args: readonly string[]) => execFileSync('git', args, { cwd: top, input });
  const blob = git(manifest, 'hash-object', '-w', '--stdin').toString().trim();
  const tree = git(`100644 blob ${blob}\tpackage.json\n`, 'mktree').toString().trim();
  const tarball = git('', 'archive', '--format=tgz', '--prefix=package/', tree);
  tarballs.set(manifest, tarball);
  return tarball;
}

/** An npm registry on loopback, until the test ends. `repository` only stores the packages for `git archive`. */
export async function startNpmRegistry(repository: TestRepository): Promise<NpmRegistry> {
  const responses = new Map<string, string | Buffer>();
  const packages = new Map<string, Readonly<Record<string, unknown>>>();
  const server = createServer((request, response) => {
    const body = responses.get(request.url ?? '');
    const type = typeof body === 'string' ? 'application/json' : 'application/octet-stream';
    response.writeHead(body === undefined ? 404 : 200, { 'content-type': type, 'cache-control': 'no-store' }).end(body);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close().closeAllConnections());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return {
    url,
    publish(name, version, dependencies = {}) {
      const manifest = { name, version, dependencies };
      const tarball = tarballOf(repository, JSON.stringify(manifest));
      const path = `/${name}/-/${name}-${version}.tgz`;
      const dist = {
        tarball: `${url}${path}`,
        integrity: `sha512-${createHash('sha512').update(tarball).digest('base64')}`,
      };
      const versions = { ...packages.get(name), [version]: { ...manifest, dist } };
      packages.set(name, versions);
      responses.set(path, tarball);
      responses.set(`/${name}`, JSON.stringify({ name, 'dist-tags': { latest: version }, versions }));
    },
  };
}
