import { chmodSync, existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { mavenVariables } from '#work/sandbox/maven.ts';
import { type Files, writeFiles } from '../../../support/executors/agent-cli/files.ts';
import { ownFolder } from '../../../support/shell/playground.ts';

/** Returns a reader of the files that Maven gets; undefined if it is left alone. */
async function configure(files: Files) {
  const root = ownFolder();
  writeFiles(root, files);
  if (existsSync(join(root, 'bin/mvn'))) chmodSync(join(root, 'bin/mvn'), 0o755);
  const proxy = { port: 3128, password: 'made-up' };
  const variables = await mavenVariables({ directory: root, environment: { PATH: join(root, 'bin') }, proxy, root });
  const copy = variables.JAVA_TOOL_OPTIONS?.match(/=(.*)"/)?.[1];
  return copy === undefined ? undefined : (name: string) => readFileSync(join(copy, name), 'utf8');
}

const wrapper = (version: string): Files => ({
  '.mvn/wrapper/maven-wrapper.properties': `distributionUrl=https://a.test/apache-maven-${version}-bin.zip`,
});

test.each([
  {
    conf: 'conf',
    settings: '<settings><!-- <proxies> --><mirrors/><proxies>old</proxies></settings>',
    kept: '<mirrors/>',
  },
  { conf: 'conf', settings: '<settings><proxies/><mirrors/></settings>', kept: '<mirrors/>' },
  { conf: 'libexec/conf', settings: '<settings/>', kept: '' },
])('only the proxies change in $settings', async ({ conf, kept, settings }) => {
  const read = await configure({
    'bin/mvn': '',
    [`${conf}/settings.xml`]: settings,
    [`${conf}/toolchains.xml`]: 'own',
  });
  expect(read?.('settings.xml')).toMatch(
    new RegExp(`^<settings>${kept}<proxies><proxy>.*3128.*</proxies></settings>$`),
  );
  expect(read?.('settings.xml')).not.toMatch(/made-up|old/);
  expect(read?.('toolchains.xml')).toBe('own');
});

test('the wrapper still blocks repositories without TLS', async () => {
  expect((await configure(wrapper('3.9.9')))?.('settings.xml')).toMatch(/<blocked>true.*<proxy>/);
});

test.each<Files>([{}, { 'bin/mvn': '' }, wrapper('4.0.0')])('unknown settings are not replaced: %j', async (files) => {
  expect(await configure(files)).toBeUndefined();
});
