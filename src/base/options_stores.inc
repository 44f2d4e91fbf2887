// The options of the object stores other than S3. The rows have the form of those in options.inc. The keys
// that begin with `fs.` are those of Fluss and Hadoop.

// Azure Blob Storage.
STROM_OPTION(kAzureAccountKey, "fs.azure.account.key", std::string, "", kServer, {},
             "Key of the storage account. Defaults to AZURE_STORAGE_KEY. Like the other fs.azure options, it "
             "applies to one account if followed by .ACCOUNT.dfs.core.windows.net.")
STROM_OPTION(kAzureSasToken, "fs.azure.sas.fixed.token", std::string, "", kServer, {},
             "Shared access signature, instead of an account key. Defaults to AZURE_STORAGE_SAS_TOKEN.")
STROM_OPTION(
    kAzureClientId, "fs.azure.account.oauth2.client.id", std::string, "", kServer, {},
    "Client ID of the server's service principal. Defaults to AZURE_CLIENT_ID. Beside an account key, "
    "it names the principal whose tokens clients get.")
STROM_OPTION(kAzureClientSecret, "fs.azure.account.oauth2.client.secret", std::string, "", kServer, {},
             "Client secret of that principal. Defaults to AZURE_CLIENT_SECRET.")
STROM_OPTION(kAzureTokenFile, "fs.azure.account.oauth2.token.file", std::string, "", kServer, {},
             "File with a federated token, instead of a client secret. Defaults to "
             "AZURE_FEDERATED_TOKEN_FILE.")
STROM_OPTION(kAzureTokenUrl, "fs.azure.account.oauth2.client.endpoint", std::string, "", kServer, {},
             "URL at which service principals get their tokens. Defaults to that of the tenant at the "
             "authority.")
STROM_OPTION(kAzureTenant, "fs.azure.account.oauth2.msi.tenant", std::string, "", kServer, {},
             "Tenant of the service principals. Defaults to AZURE_TENANT_ID.")
STROM_OPTION(kAzureAuthority, "fs.azure.account.oauth2.msi.authority", std::string, "", kServer, {},
             "URL of Microsoft Entra ID. Defaults to AZURE_AUTHORITY_HOST, or "
             "https://login.microsoftonline.com.")
STROM_OPTION(
    kAzureEndpoint, "strom.azure.endpoint", std::string, "", kServer, {},
    "URL of an emulator or gateway, which takes the account's name as the first segment of the path. "
    "Defaults to the Blob endpoint of the account in the URI.")
STROM_OPTION(kAzureReaderId, "strom.azure.reader.client-id", std::string, "", kServer, {},
             "Client ID of a read-only service principal, whose tokens clients get unless authorizer.enabled "
             "is true.")
STROM_OPTION(kAzureReaderSecret, "strom.azure.reader.client-secret", std::string, "", kServer, {},
             "Client secret of that principal. Defaults to the server's federated token.")

// Google Cloud Storage.
STROM_OPTION(
    kGcsAuthType, "fs.gs.auth.type", std::string, "", kServer, {},
    "SERVICE_ACCOUNT_JSON_KEYFILE; COMPUTE_ENGINE for the instance's identity; APPLICATION_DEFAULT "
    "for a key file if there is one, and else that identity; or UNAUTHENTICATED. Defaults to the key "
    "file.")
STROM_OPTION(kGcsKeyFile, "fs.gs.auth.service.account.json.keyfile", std::string, "", kServer, {},
             "JSON file with the key of a service account. Defaults to GOOGLE_APPLICATION_CREDENTIALS.")
STROM_OPTION(kGcsEndpoint, "fs.gs.storage.root.url", std::string, "", kServer, {},
             "URL of the JSON API. Defaults to https://storage.googleapis.com.")
STROM_OPTION(kGcsTokenUrl, "fs.gs.token.server.url", std::string, "", kServer, {},
             "URL at which a key is exchanged for a token. Defaults to the one in the key file.")
STROM_OPTION(kGcsMetadataEndpoint, "strom.gs.metadata-endpoint", std::string, "", kServer, {},
             "URL of the metadata server that has the instance's identity. Defaults to GCE_METADATA_HOST, or "
             "http://metadata.google.internal.")
STROM_OPTION(kGcsAccessToken, "strom.gs.access-token", std::string, "", kServer, {},
             "OAuth 2.0 access token, instead of a key. It is never renewed, so it suits only commands.")

// Alibaba Cloud OSS.
STROM_OPTION(kOssEndpoint, "fs.oss.endpoint", std::string, "", kServer, {},
             "Endpoint of OSS, such as oss-cn-hangzhou.aliyuncs.com. Defaults to the public one of "
             "fs.oss.region.")
STROM_OPTION(kOssRegion, "fs.oss.region", std::string, "", kServer, {},
             "Region of the bucket, such as cn-hangzhou. Defaults to the one in fs.oss.endpoint.")
STROM_OPTION(kOssAccessKey, "fs.oss.accessKeyId", std::string, "", kServer, {},
             "Access key ID for OSS. Defaults to OSS_ACCESS_KEY_ID.")
STROM_OPTION(kOssSecretKey, "fs.oss.accessKeySecret", std::string, "", kServer, {},
             "Secret of that key. Defaults to OSS_ACCESS_KEY_SECRET.")
STROM_OPTION(kOssSessionToken, "fs.oss.securityToken", std::string, "", kServer, {},
             "Security token, if the key is temporary. Defaults to OSS_SESSION_TOKEN.")
STROM_OPTION(
    kOssRoleArn, "fs.oss.roleArn", std::string, "", kServer, {},
    "RAM role that the server assumes to issue read-only tokens to clients. Without it they get none.")
STROM_OPTION(kOssStsEndpoint, "fs.oss.sts.endpoint", std::string, "", kServer, {},
             "Endpoint of the security token service, such as sts.cn-hangzhou.aliyuncs.com. fs.oss.roleArn "
             "needs it.")

// Tencent Cloud COS.
STROM_OPTION(kCosEndpoint, "fs.cosn.bucket.endpoint_suffix", std::string, "", kServer, {},
             "Endpoint of COS, such as cos.ap-guangzhou.myqcloud.com. Defaults to the public one of "
             "fs.cosn.userinfo.region.")
STROM_OPTION(kCosRegion, "fs.cosn.userinfo.region", std::string, "", kServer, {},
             "Region of the bucket, such as ap-guangzhou. Defaults to the one in the endpoint.")
STROM_OPTION(kCosAccessKey, "fs.cosn.userinfo.secretId", std::string, "", kServer, {},
             "Secret ID for COS. Defaults to COSN_SECRET_ID.")
STROM_OPTION(kCosSecretKey, "fs.cosn.userinfo.secretKey", std::string, "", kServer, {},
             "Secret key of that ID. Defaults to COSN_SECRET_KEY.")

// Huawei Cloud OBS.
STROM_OPTION(kObsEndpoint, "fs.obs.endpoint", std::string, "", kServer, {},
             "Endpoint of OBS, such as obs.cn-north-4.myhuaweicloud.com. Defaults to the public one of "
             "fs.obs.region.")
STROM_OPTION(kObsRegion, "fs.obs.region", std::string, "", kServer, {},
             "Region of the bucket, such as cn-north-4. Defaults to the one in fs.obs.endpoint.")
STROM_OPTION(kObsAccessKey, "fs.obs.access.key", std::string, "", kServer, {},
             "Access key ID for OBS. Defaults to OBS_ACCESS_KEY_ID.")
STROM_OPTION(kObsSecretKey, "fs.obs.secret.key", std::string, "", kServer, {},
             "Secret of that key. Defaults to OBS_SECRET_ACCESS_KEY.")
