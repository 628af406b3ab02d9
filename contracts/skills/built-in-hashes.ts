/**
 * The content hashes that the built-in skills have had. A run stores its packages and a promotion
 * names a hash, so both still refer to these after an upgrade.
 *
 * When a built-in skill changes, append its new hash. Keep its version only if its correct
 * results are unchanged: plans may name the exact version, and all hashes of a version count as equal.
 * Remove a released hash only to withdraw trust from that code:
 * nodes that require signatures then refuse it in the runs that they resume.
 */

/** The hashes of each `name@version`, oldest first. A comment names the release that shipped one. */
export const BUILT_IN_HASHES: Readonly<Record<string, readonly string[]>> = {
  'ask_model@1.3.0': [
    '8976b214a10b4708150df6e6d2ba1a5a4699a5c51b37f1535ae55a62869425a9', // 7ea7b46b
    '94a7c58c170d46017a2308a0a111bb714668314bce7ac47f5de7345f4519e6dd',
    '7c7c30cbf933e85279bc8efba5d169ba0cb8975955a4e03881156c76fbd31988',
    '718a2d064f504c3f4b58f4cda50d17f2b1931d3cbad4807b7f2228e53d4853fc', // 454d930a
  ],
  'file_parse@1.0.0': [
    '83ad0675be00266483b8ee20fbb55c2ef2b1f4ab10ce82911baa8882102d438d', // 7ea7b46b
    'c991cff2e0721d8cf8c8e618dfa032700f61fc8501771f1dee2649a3d58a5c69',
    '0cc244b14344a41253e73dca8c53819f372c2d4512870b6afd38bba9ccfed07d',
    '8cb3ac3607787510530aca84e80b2fbc8a453af25df23ba0ee5b2c8032486d27',
    '009a288296578a29f76452dc97581b0b61f35936a81aee4b992cb9c67e594da7',
    'f6f8cad43fde664469618e69e2da0bafcecd173c19fb734a4f0386b85951e3ae',
    '04aa07237bc4fb26be3889822163e759876cd8e47068c7a5a7203973ec8c3a71', // 454d930a
    '3a79f81b1619cddfe3dc29c856911f5e65a357c41f725331553e6893f7df1fe4',
    '25c39c372a72875b84b9741875f666a4c6e3c824a2d1e9dc112025e19b6904e5',
  ],
  'forget@1.0.0': [
    'a72c7ec311b00cc5ce0f37e0784fb7b638514c03d5c10b62c4f242e4230f94d8', // 7ea7b46b
    'd0b7d801c1c1be7ef51e2756ecbc98ea81e1552c76bec37b9c5e6c575a04ebcf', // 454d930a
  ],
  'hello@1.0.0': [
    '486bd2c47408c6d0e71e4816bf303e6fa3fe8c62a570001a157f0d324d6be6aa', // 10e3ca1
    'c2cfd88d561669474a3be5e85e3a2230fbfedc786786ddd97b5a489f912bf036', // 7ea7b46b
    'ee71864a34f4b240f8855a838dca86a34f3b80da98a863dd4158bcf9609c6017', // 454d930a
  ],
  'http_call@1.0.0': [
    '85a23ec5334d431a8421755857f47a3b6a71d696b63cdac00c483ed60ba9594e', // 10e3ca1
    'fdff18739bb2fd31878ec9dc4ea9323038c99ea18dccf64f2acf8d5e9b5ddff0', // 7ea7b46b
    'db240a304bbeaa26f8b0d8c3456439fa9d8c4823d7bbecd7f58e4de2efb6db13',
    '99de28c252be8045af961db91b08520871a04cc6bec8d345650ac907dd9672f3',
    'e9aafd2581037e10545114b3379fee65507bf7d9a918038be696c66b44d402bb',
    '81f7459cfefa381471f3453e6c6b2dcf1d95e0b49c3a93def4d87dc04cc6bc91', // 454d930a
  ],
  'index_add@1.0.0': ['2457e8755163c00b81909aa3966015e2868479abec7034ce784fc4e4e3ddb5b3'], // 454d930a
  'index_remove@1.0.0': ['4360775848b0d49619be9efc82595a1c6236cd8b210df72dcb634b21a37e95f6'], // 454d930a
  'json_transform@1.0.0': [
    'b7afff7588f929f67fb5dd78809d238dff80642fb2485db86b0c60c2308163de', // 10e3ca1
  ],
  'json_transform@1.1.0': [
    '766a5f103a222e1089d78c72b3ce5f1a263b7e713f0083472fa08d1b78a5c6f6', // 7ea7b46b
    'eea9b9c9323bd68c50576bce34c3dde85eaa820cc82fd70a1531396ab31ffe64',
    '36d7332c839b4264dc8a9213b2077a9fef7bad3f9d730df3ba4e005083673b2a', // 454d930a
  ],
  'mcp_call@1.0.0': [
    '1dff0ed355fc0a6b112c96762f4edee53b8cde6ba89bcbad0b627f9ef04b4cad', // 7ea7b46b
    'bb83d7d3d890336ced1df82cca6add125e4c16441205a7f344f552d9a4986c9f',
    '6f46d76c9934f7fe461b54583465f92891b4676314be05431f731469ef32b2e7', // 454d930a
    '1a1e6026850ddc7da485cf8af31410f02b0e11388670b508e5190bf0e21b5cc8',
  ],
  'media_probe@1.0.0': [
    '7a6ad74f067268e62b7115f53ef241da3491c3b23cd9ee6d9fdb1db168a669aa', // 7ea7b46b
    '52468a465ee1034e851c6b23fcd962933ebc123bbfaf8776ee17103f59a9e7ab',
    'e27da4bf94741434863ce20dd09110692d9ddeb284dd769a94bd4b9d566513f5',
    '2c0b40b78d104670cd8d2f54c03e876cb911594465a329af766505e2d9c35e4e',
    'b07b693df44d4e4c5aafe7a4a7b4ddd4a9622631901b0761322255a74ec853fd', // 454d930a
    'b55a7dea8e6399155a691904233ed70e2d20e6725f44bba69043377466a1a495',
  ],
  'notify@1.0.0': [
    '82c0f1c048b9b35fa2754c81540d97ddfed6d615af3140754f9f263f2ca07d32', // 7ea7b46b
    '0adb5a26dcfef9d58e931028e34416bbdd0da9ef94bda648aee25fcf6b1f6808',
    'db9112f23df4c9ca5876894bc6fae277335759246bda40f21cc538f4791d47f6',
    '7e4c7161162e9438e2207394b5e460b5ead062210e13a13fa51983422d65fdeb', // 454d930a
  ],
  'recall@1.0.0': [
    '756292080061d534fd07393f143250b17bd9738e826509cb5c34f3138707299d', // 7ea7b46b
    '57011687272045361565191296e719ce19fe76799e3c52f759af96c4bf2cd5c2',
    '36df6bd6a82abab0b1eaaf342ee21b8d493bbc5c39cf63b6ff47e1d7ed8fb01c',
    '9c05cc7bdd29961012f7662ef5276e16bf62dd1ddaedaefab6dfa13d83063046', // 454d930a
    '32f6ee4ad87b83a7b001ae1e5224e384532cdb68f8394117b88050e49e59f465',
  ],
  'remember@1.0.0': [
    '6a4f3d7ecf394ee4289d1f1d37a6385354e65024b4bac8d98c3f7eca24a43a93', // 7ea7b46b
    'c99dc8ddf8b50e0e19d9a009d3ccc3c33c779ac20082c320bf83aaa86776850d',
    'a9e65ef50c5aa984b5d256eef52fe904234b9ec79910aeaa99b1640fb08cb586',
    '01e4d35353a275b7b160f65464aee5d9c455cca26f40962933d2332ace642d39',
    '7df86a8509f8368a5aa8f683e993f6921662de854ac9b9ee409ddef1c00917a7', // 454d930a
  ],
  'signal@1.1.0': [
    'cfe122196fae825350e9f7cb4f89827d247493cf0d437893f74b27ca0be3332a', // 7ea7b46b
    '3c407a2d85cddb4ea343541b0f7ec945aadf087deee8618a1cb6cd0ab5c18193', // 454d930a
  ],
  'sleep@1.0.0': [
    '66aaa594eecafc94cb0eb9420873638c567ac4abab156317e5386f8341a30bf4', // 7ea7b46b
    '8220941014f022bbf9e49923e963da3273c9e4698d5b97606d3ba0932310dc94', // 454d930a
  ],
  'summarize@1.0.0': [
    'be8539cce3be9dd6832b2724183237efd6829bc41d855ef9742e2966f27e9e98', // 7ea7b46b
    'f9482e0aa4fab203b828b8aaed0b52351bc2ad6336f81697ab3e4e48875b3acf', // 454d930a
  ],
  'text_embed@1.0.0': [
    '6f89dff66b2a1378d60cadc4c883a5430bf4ded3d6b4051ce59f1b9978e3563f', // 7ea7b46b
    '19b7a1faa8f04e5cded20b9d592d86101fcb91fc2b4a4c97708ba79bca112dfd',
    '6d5e9770da66a73a61634b14b43c359ab4f26fe638fcca81f3be128d22d6c20d',
    '2c4170094fb3e8439934123788be5fc62718994f84941631b9ac01169844014d',
    'fc98b594d1a3f77101eb5518195f2b76db91fa5781aa3ab398dad7373a8cd943', // 454d930a
  ],
  'text_search@1.1.0': [
    '7b344fe71bd48825638ce1f101e97d375d5ba0b91b59e4670d9e1fcf4d97efb9', // 7ea7b46b
    'c34acfec85f860e72b8710c0d2b1531f638e0ba4fee1bd52205775a4ae11e937', // 454d930a
  ],
  'vector_search@1.0.0': [
    '5c9bfbbdb5f5dcd743e03fcbf42e3dc9b4426643685d915d98b00edb952158b0', // 7ea7b46b
    '1203ed6abe243af8c9fe93366ba25d83e4532eda652f9e1128e4b3a910fbe4be',
    '620a76f2bda8461ff9d3a3ec4ad692452ad2d89f1e14b0a8c9551dd5719d0249',
    'f16214f20538e7a017987370b2b2f8b28c12f6ac8bb7e6f899b1792a91f6defd',
    'ba6861b651dcfdeaa43d4f946cca99c6329fbd718811cefd795c4e2f9c352539', // 454d930a
    '6d6bd50d7c56acb7ebff50d3f48c790443bd9f2df816da05759809a1f13daeaa',
  ],
};

const GROUPS: ReadonlyMap<string, readonly string[]> = new Map(
  Object.values(BUILT_IN_HASHES).flatMap((hashes) => hashes.map((hash) => [hash, hashes] as const)),
);

/** Returns whether this is the content hash of a built-in skill of this or an earlier release. */
export const isBuiltInHash = (contentHash: string): boolean => GROUPS.has(contentHash);

/**
 * Returns the hashes that stand for the same skill, oldest first. One version of a built-in skill
 * behaves the same in every release, so policies and delegation treat its hashes as equal.
 */
export const equivalentHashes = (contentHash: string): readonly string[] =>
  GROUPS.get(contentHash) ?? [contentHash];
