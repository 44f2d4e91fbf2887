"""What a Java program needs to read S3 as a Fluss client, without ever leaving loopback."""

import os

from installs import maven_jar
from ports import free_port

VERSION = "0.9.1-incubating"  # serves client 1.0.0 too, whose own plugin the tests cannot fetch


def s3_plugin():
    """Returns the jar of Fluss's S3 file system, from Maven Central."""
    return maven_jar(f"org.apache.fluss:fluss-fs-s3:{VERSION}")


def s3_class_path(directory):
    """Unless the token names an endpoint, Hadoop gets a closed port instead of Amazon S3."""
    closed = f"<property><name>fs.s3a.endpoint</name><value>http://127.0.0.1:{free_port()}</value></property>"
    (directory / "core-site.xml").write_text(f"<configuration>{closed}</configuration>")
    return os.pathsep.join([str(directory), str(s3_plugin())])
