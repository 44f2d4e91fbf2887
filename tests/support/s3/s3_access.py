"""What a set of S3 keys may read and list in a MinIO."""


def readable(minio, keys):
    return {key for key in minio.objects() if minio.request("GET", f"/strom/{key}", keys=keys)[0] == 200}


def listable(minio, keys, prefix):
    return minio.request("GET", "/strom", {"list-type": "2", "prefix": prefix}, keys=keys)[0] == 200
