/** `@octokit/rest`: POST, paging, upload */
import { Octokit } from '@octokit/rest';
import { apiKey, bytes, json, script } from '../script.js';

export default async ({ base }) => {
  await script(
    base,
    json({ number: 1 }, { status: 201 }),
    json([{ id: 1 }], { headers: { link: `<${base}/next>; rel="next"` } }),
    json([{ id: 2 }]),
    json({ id: 3 }),
  );
  const client = new Octokit({ auth: apiKey, baseUrl: base });
  const repo = { owner: 'o', repo: 'r' };
  return [
    (await client.issues.create({ ...repo, title: 'ü' })).data,
    await client.paginate(client.issues.listForRepo, repo),
    (
      await client.repos.uploadReleaseAsset({
        ...repo,
        baseUrl: base,
        release_id: 1,
        name: 'a',
        data: bytes(),
      })
    ).data,
  ];
};
