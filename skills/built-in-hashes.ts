/**
 * The content hashes that the built-in skills have had. A run stores its packages and a promotion
 * names a hash, so both still refer to these after an upgrade.
 *
 * When a built-in skill changes, append its new hash. Keep its version unless its inputs or outputs
 * change, because plans may name the exact version. Remove a released hash only to withdraw trust
 * from that code: nodes that require signatures then refuse it in the runs that they resume.
 */

/** The hashes of each `name@version`, oldest first. The comments name the release. */
export const BUILT_IN_HASHES: Readonly<Record<string, readonly string[]>> = {
  'ask_model@1.3.0': [
    '8976b214a10b4708150df6e6d2ba1a5a4699a5c51b37f1535ae55a62869425a9', // 7ea7b46b
  ],
  'file_parse@1.0.0': [
    '83ad0675be00266483b8ee20fbb55c2ef2b1f4ab10ce82911baa8882102d438d', // 7ea7b46b
  ],
  'forget@1.0.0': [
    'a72c7ec311b00cc5ce0f37e0784fb7b638514c03d5c10b62c4f242e4230f94d8', // 7ea7b46b
  ],
  'hello@1.0.0': [
    '486bd2c47408c6d0e71e4816bf303e6fa3fe8c62a570001a157f0d324d6be6aa', // 10e3ca1
    'c2cfd88d561669474a3be5e85e3a2230fbfedc786786ddd97b5a489f912bf036', // 7ea7b46b
  ],
  'http_call@1.0.0': [
    '85a23ec5334d431a8421755857f47a3b6a71d696b63cdac00c483ed60ba9594e', // 10e3ca1
    'fdff18739bb2fd31878ec9dc4ea9323038c99ea18dccf64f2acf8d5e9b5ddff0', // 7ea7b46b
  ],
  'json_transform@1.0.0': [
    'b7afff7588f929f67fb5dd78809d238dff80642fb2485db86b0c60c2308163de', // 10e3ca1
  ],
  'json_transform@1.1.0': [
    '766a5f103a222e1089d78c72b3ce5f1a263b7e713f0083472fa08d1b78a5c6f6', // 7ea7b46b
  ],
  'mcp_call@1.0.0': [
    '1dff0ed355fc0a6b112c96762f4edee53b8cde6ba89bcbad0b627f9ef04b4cad', // 7ea7b46b
  ],
  'media_probe@1.0.0': [
    '7a6ad74f067268e62b7115f53ef241da3491c3b23cd9ee6d9fdb1db168a669aa', // 7ea7b46b
  ],
  'notify@1.0.0': [
    '82c0f1c048b9b35fa2754c81540d97ddfed6d615af3140754f9f263f2ca07d32', // 7ea7b46b
  ],
  'recall@1.0.0': [
    '756292080061d534fd07393f143250b17bd9738e826509cb5c34f3138707299d', // 7ea7b46b
  ],
  'remember@1.0.0': [
    '6a4f3d7ecf394ee4289d1f1d37a6385354e65024b4bac8d98c3f7eca24a43a93', // 7ea7b46b
  ],
  'signal@1.1.0': [
    'cfe122196fae825350e9f7cb4f89827d247493cf0d437893f74b27ca0be3332a', // 7ea7b46b
  ],
  'sleep@1.0.0': [
    '66aaa594eecafc94cb0eb9420873638c567ac4abab156317e5386f8341a30bf4', // 7ea7b46b
  ],
  'summarize@1.0.0': [
    'be8539cce3be9dd6832b2724183237efd6829bc41d855ef9742e2966f27e9e98', // 7ea7b46b
  ],
  'text_embed@1.0.0': [
    '6f89dff66b2a1378d60cadc4c883a5430bf4ded3d6b4051ce59f1b9978e3563f', // 7ea7b46b
  ],
  'text_search@1.1.0': [
    '7b344fe71bd48825638ce1f101e97d375d5ba0b91b59e4670d9e1fcf4d97efb9', // 7ea7b46b
  ],
  'vector_search@1.0.0': [
    '5c9bfbbdb5f5dcd743e03fcbf42e3dc9b4426643685d915d98b00edb952158b0', // 7ea7b46b
  ],
};

const HASHES: ReadonlySet<string> = new Set(Object.values(BUILT_IN_HASHES).flat());

/** Returns whether this is the content hash of a built-in skill of this or an earlier release. */
export const isBuiltInHash = (contentHash: string): boolean => HASHES.has(contentHash);
