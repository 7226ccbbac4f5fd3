import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { downloadPictures, listUploadIds } from '#integrations/issues/pictures.ts';
import { succeeded } from '../import/github-answers.ts';

const ID = '0b1c2d3e-0000-4000-8000-000000000001';
const PNG = Buffer.from('89504e470d0a1a0a', 'hex');

test.each([
  { text: `![](https://github.com/user-attachments/assets/${ID}).`, ids: [ID] },
  { text: `<img src="https://github.com/acme/app/assets/12/${ID}">`, ids: [ID] },
  { text: `https://user-images.githubusercontent.com/12/34-${ID}.png`, ids: [ID] },
  { text: `https://example.test/user-attachments/assets/${ID}`, ids: [] },
  { text: `https://github.com/eve/app/raw/main/${ID}.png`, ids: [] },
])('$text links to the uploads $ids', ({ ids, text }) => {
  expect(listUploadIds(text, { host: 'github.com' })).toEqual(ids);
});

test.each([
  { why: 'a picture', body: PNG, found: 'png' },
  { why: 'SVG', body: '<svg/>', found: 'it is not a PNG, JPEG, GIF or WebP file' },
  { why: 'a large file', body: Buffer.concat([PNG, Buffer.alloc(5 * 2 ** 20)]), found: 'it has more than 5 MiB' },
  { why: 'a redirect', status: 302, found: 'HOST has answered with HTTP 302' },
  { why: 'a broken connection', status: 0, found: 'HOST is unreachable' },
  {
    why: 'an address on another host',
    ownHost: 'git.example.test',
    requests: 0,
    found: 'GitHub displays no picture for it',
  },
])('the download of $why', async ({ body = '', found, ownHost, requests = 1, status = 200 }) => {
  let count = 0;
  const server = createServer((request, response) => {
    count += 1;
    if (status === 0) request.socket.destroy();
    else response.writeHead(status, { location: '/other' }).end(body);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close().closeAllConnections());
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const comments = { nodes: [{ bodyHTML: `<img alt="" src="http://${host}/1-${ID}.png?jwt=SIGNED">` }] };
  const gh = async () => succeeded({ data: { repository: { i1: { bodyHTML: '', comments } } } });
  const access = { gh, repository: { host: ownHost ?? host }, environment: {} };
  const { value } = await downloadPictures([{ number: 1, id: ID }], access).next();
  expect([value.extension ?? value.error.replace(host, 'HOST'), count]).toEqual([found, requests]);
});
