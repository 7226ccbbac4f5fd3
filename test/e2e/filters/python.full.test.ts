import { join } from 'node:path';
import { expect, test } from 'vitest';
import { makeClean } from '#work/worktree/open/clean-checkout.ts';
import { openProject } from '../../support/process/harness.ts';
import { bash, openTask, pathWith } from '../../support/worktree/isolation.ts';
import { read, startedRun, write } from '../../support/worktree/repository.ts';

/** A build backend that needs no network. With FINDER, an editable install is an import hook, as in setuptools. */
const BACKEND = String.raw`
import os, zipfile
def wheel(directory, files):
    files["shop-1.dist-info/METADATA"] = "Metadata-Version: 2.1\nName: shop\nVersion: 1\n"
    files["shop-1.dist-info/WHEEL"] = "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n"
    files["shop-1.dist-info/entry_points.txt"] = "[console_scripts]\nshop = shop:main\n"
    files["shop-1.dist-info/RECORD"] = "".join(name + ",,\n" for name in files)
    with zipfile.ZipFile(directory + "/shop-1-py3-none-any.whl", "w") as archive:
        for name, text in files.items(): archive.writestr(name, text)
        return os.path.basename(archive.filename)
def build_wheel(directory, *rest):
    return wheel(directory, {"shop.py": open("src/shop.py").read()})
def build_editable(directory, *rest):
    if "FINDER" not in os.environ: return wheel(directory, {"shop.pth": os.path.abspath("src")})
    finder = "from importlib.machinery import PathFinder\ndef find_spec(name, *rest): return PathFinder.find_spec(name, [%r])"
    hook = "import sys, _shop; sys.meta_path.append(_shop)"
    return wheel(directory, {"shop.pth": hook, "_shop.py": finder % os.path.abspath("src")})
`;
const FILES = {
  '.gitignore': '.venv\n__pycache__\n',
  'backend.py': BACKEND,
  'pyproject.toml': '[build-system]\nrequires = []\nbuild-backend = "backend"\nbackend-path = ["."]\n',
  'src/shop.py': 'def main(): print(__file__)\n',
};
const INSTALL = 'python3 -m pip install -q --no-index --no-build-isolation --disable-pip-version-check';
const CREATE = 'python3 -m venv --without-pip --system-site-packages';

/** A project that the user has installed in the active environment at `prefix`. */
async function installed({ install = `${INSTALL} -e .`, prefix = '.venv' } = {}) {
  const repository = await startedRun(FILES, 'my shop');
  const variables = pathWith(join(repository.top, prefix, 'bin'));
  const user = (script: string): string => bash(repository.top, script, variables);
  if (!install.includes('--user')) user(`${CREATE} ${prefix}`);
  user(install);
  return { repository, user, variables };
}

test.for([
  { why: 'an environment in the checkout' },
  { why: 'an import hook in an environment elsewhere', prefix: '../venv', install: `FINDER=1 ${INSTALL} -e .` },
  { why: 'a copy', install: `${INSTALL} .` },
  { why: 'the user site', prefix: '../.local', install: `PIP_BREAK_SYSTEM_PACKAGES=1 ${INSTALL} --user -e .` },
])('a project that is installed through $why is imported from the worktree', async (row) => {
  const { repository, variables } = await installed(row);
  const { agent, path, verify } = await openTask(repository, variables);
  expect([await agent('shop'), await verify('shop')]).toEqual([`${path}/src/shop.py`, `${path}/src/shop.py`]);
  expect(await verify('rm src/shop.py; python3 -c "import shop"')).toMatch(/(Import|ModuleNotFound)Error/);
});

test("installs reach neither the user's environment nor the next clean checkout", async () => {
  const { repository, user, variables } = await installed();
  const { agent, path, setup, verify, worktree } = await openTask(repository, variables);
  await setup(`${INSTALL} -e .`);
  await agent(`${INSTALL} .`);
  expect(await verify('shop')).toContain('site-packages');
  expect(user('shop')).toBe(`${repository.top}/src/shop.py`);
  await makeClean(worktree, repository.git('rev-parse', 'HEAD'));
  expect(await verify('shop')).toBe(`${path}/src/shop.py`);
});

test('an environment that .worktreeinclude copies replaces the active one', async () => {
  const { repository, variables } = await installed();
  write(repository.top, { '.worktreeinclude': '.venv\n' });
  const { path, verify } = await openTask(repository, variables);
  expect(await verify('command -v shop; shop')).toBe(`${path}/.venv/bin/shop\n${path}/src/shop.py`);
});

test("an included link to an environment elsewhere neither imports the user's checkout nor changes that environment", async () => {
  const { repository, user } = await installed({ prefix: '../venv' });
  user('ln -s "$(dirname "$PWD")/venv" .venv; printf ".venv\\n" >.worktreeinclude');
  const { path, verify } = await openTask(repository);
  expect(await verify('.venv/bin/shop')).toBe(`${path}/src/shop.py`);
  expect(await verify(`${CREATE} .venv && .venv/bin/${INSTALL} . && .venv/bin/shop`)).toContain(`${path}/.venv/lib`);
  expect(user('shop')).toBe(`${repository.top}/src/shop.py`);
});

test('a run refuses an environment by its path, and rejects broken work with the active one', async () => {
  const { repository, user, variables } = await installed();
  const { folder, top } = repository;
  const project = openProject({ HOME: folder, ...variables });
  const run = async (verify: string) => {
    const tasks = [{ id: 'break', run: `${INSTALL} -e .; echo 'raise Exception' >src/shop.py` }];
    const plan = project.write('plan.json', JSON.stringify({ workspace: 'worktree', into: 'main', verify, tasks }));
    const { stderr, stdout } = await project.run(['run', plan, '--agents', '1'], { cwd: top });
    return stdout + stderr;
  };
  expect(await run(`"${top}/.venv/bin/shop"`)).toContain('Activate it');
  expect(await run('shop')).toContain('"shop" failed');
  expect([user('shop'), read(top, 'src/shop.py')]).toEqual([`${top}/src/shop.py`, FILES['src/shop.py']]);
});
