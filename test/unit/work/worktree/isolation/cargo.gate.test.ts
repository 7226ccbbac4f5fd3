import { expect, test } from 'vitest';
import { openTask } from '../../../../support/worktree/isolation.ts';
import { startedRun, write } from '../../../../support/worktree/repository.ts';

const CONFIG = '.cargo/config.toml';
const SHARED = { [CONFIG]: '[build]\ntarget-dir = "/shared"\n' };
const PRINT = 'set +u; echo "$CARGO_TARGET_DIR:$CARGO_BUILD_BUILD_DIR"';

interface Row {
  readonly why: string;
  /** Files in the home directory. */
  readonly home?: Record<string, string>;
  readonly project?: Record<string, string>;
  readonly variables?: Record<string, string>;
  /** The two variables, with `.` for the worktree. */
  readonly expected: string;
}

test.for<Row>([
  { why: 'no setting', home: { [CONFIG]: '[build]\njobs = 2' }, expected: ':' },
  { why: "the user's settings", home: SHARED, expected: './target:' },
  { why: 'a path relative to the home', home: { '.cargo/config': 'build.target-dir = "t"' }, expected: './target:' },
  {
    why: 'an included file, with a byte order mark',
    home: {
      [CONFIG]: 'include = [{ path = "b.toml" }]',
      '.cargo/b.toml': `\uFEFFinclude = ["config.toml"]\r\n${SHARED[CONFIG]}`,
    },
    expected: './target:',
  },
  { why: 'a file that cannot be parsed', home: { [CONFIG]: '[build' }, expected: './target:./target' },
  { why: 'intermediate files', home: { [CONFIG]: 'build.build-dir = "{cargo-cache-home}/b"' }, expected: ':./target' },
  { why: 'those in the workspace', home: { [CONFIG]: 'build.build-dir = "{workspace-root}/b"' }, expected: ':' },
  { why: 'the variable', variables: { CARGO_TARGET_DIR: '/shared' }, expected: './target:' },
  { why: 'the variable of the setting', variables: { CARGO_BUILD_TARGET_DIR: '/shared' }, expected: './target:' },
  { why: 'a relative variable', home: SHARED, variables: { CARGO_TARGET_DIR: 'out' }, expected: 'out:' },
  { why: "the project's directory", home: SHARED, project: { [CONFIG]: 'build.target-dir = "out"' }, expected: ':' },
  { why: 'one beside the checkouts', project: { [CONFIG]: 'build.target-dir = "../out"' }, expected: './target:' },
  {
    why: 'that of a subdirectory',
    home: SHARED,
    project: { [`app/rust/${CONFIG}`]: 'build.target-dir = "out"' },
    expected: './app/rust/out:',
  },
])('Cargo builds inside the checkout: $why', async ({ expected, home = {}, project = {}, variables }) => {
  const repository = await startedRun({ 'Cargo.toml': '', ...project });
  write(repository.folder, home);
  const { agent, path, verify } = await openTask(repository, variables);
  const printed = [await agent(PRINT), await verify(PRINT)];
  expect(printed.map((text) => text.replaceAll(path, '.'))).toEqual([expected, expected]);
});
